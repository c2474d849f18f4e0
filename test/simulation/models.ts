import { selectSeeds } from "../../provider/datastores/cassandra/seeds";
import { memberGroupNameOf, roleOf } from "../../provider/datastores/mongodb/roles";
import type { MemberStatus } from "../../provider/member/status";
import type { Step } from "../../provider/planning/step";
import type { Member } from "../../provider/planning/spec";
import * as cassandraCuts from "../provider/datastores/cassandra/interruptions";
import * as cassandra from "../provider/datastores/cassandra/model";
import * as cassandraRun from "../provider/datastores/cassandra/run";
import * as galera from "../provider/datastores/galera/model";
import * as mongodbCuts from "../provider/datastores/mongodb/interruptions";
import * as mongodb from "../provider/datastores/mongodb/model";
import * as mongodbRun from "../provider/datastores/mongodb/run";
import type { Seen as MongoDbState } from "../provider/datastores/mongodb/server";
import * as redis from "../provider/datastores/redis/model";
import * as vertica from "../provider/datastores/vertica/model";
import * as verticaRun from "../provider/datastores/vertica/run";
import type { DatastoreName, Options } from "./world";

/** A datastore's planner model, and what else the simulated guests need to know about the datastore. */
export interface Model<State = Record<string, MemberStatus>> {
  after(state: State, step: Step, wanted: string[]): State;
  /** The states that a kill in the middle of the step can leave. */
  during(state: State, step: Step, wanted: string[]): State[];
  /** Whether the other members still count this one as part of the cluster. */
  isListed(state: State, name: string): boolean;
  /** Returns the reasons why the running cluster is not a healthy one of exactly these members. */
  problems(state: State, members: string[]): string[];
  /** The members that a member's configuration file names. */
  peers(members: Member[], name: string): Member[];
  /** The settings in a member's configuration file. */
  settings(options: Options, name: string): { fixed: unknown; live: unknown };
  /** The group of members that shares a member's accounts, if it has any. */
  accounts(name: string): string | undefined;
}

const usualSettings = ({ restartTrigger, configuration }: Options) => ({ fixed: restartTrigger, live: configuration });

const galeraModel: Model<galera.Seen> = {
  after: (state, step) => galera.after(state, step),
  during: galera.during,
  // The group consists of the members that run.
  isListed: () => false,
  problems: (state, members) =>
    members.flatMap((name) => {
      const self = state[name]!;
      const isSynced = self.is === "up" && self.primary && self.state === "Synced" && self.size === members.length;
      const isUpgraded = self.is === "up" && self.tables === self.version && !self.olderDefaults;
      return isSynced && isUpgraded ? [] : [`${name} is ${JSON.stringify(self)}`];
    }),
  peers: (members) => members,
  settings: usualSettings,
  accounts: () => "db",
};

const redisModel: Model<redis.Seen> = {
  after: (state, step, wanted) => redis.after(state, step, wanted),
  during: redis.during,
  isListed: (state, name) => redis.runningMembers(state).some(([, { knows }]) => knows.includes(`id-of-${name}`)),
  problems: (state, members) => [
    ...(redis.isCovered(state) ? [] : ["some slots have no owner"]),
    ...redis.runningMembers(state).flatMap(([name, self]) => {
      const hasRole = self.role === "primary" ? self.slots !== "" : self.linked;
      const isHealthy = hasRole && self.open.length === 0 && self.knows.length === members.length;
      return isHealthy ? [] : [`${name} is ${JSON.stringify(self)}`];
    }),
  ],
  peers: () => [],
  settings: usualSettings,
  accounts: (name) => name,
};

const cassandraModel: Model<cassandra.Seen> = {
  after: (state, step, wanted) => cassandra.after(state, step, wanted),
  during: cassandraCuts.during,
  isListed: (state, name) => cassandra.placesIn(state).includes(name),
  problems: (state, members) => cassandraRun.isWell(members, state),
  peers: (members) => selectSeeds(members),
  settings: usualSettings,
  accounts: () => "db",
};

const mongodbModel: Model<MongoDbState> = {
  after: (state, step, wanted) => mongodb.after(state, step, wanted),
  during: mongodbCuts.during,
  isListed: (state, name) => {
    const views = Object.values(state).flatMap((self) => (self.is === "up" ? [self] : []));
    const isShard = memberGroupNameOf(name) in (mongodb.shardingIn(state)?.shards ?? {});
    const isInSet = views.some(({ voters, others }) => [...voters, ...others].includes(name));
    const hasOthers = Object.entries(state).some(
      ([other, { is }]) => memberGroupNameOf(other) === memberGroupNameOf(name) && is === "up",
    );
    return isShard && (isInSet || !hasOthers);
  },
  problems: (state, members) => [
    ...mongodbRun.isWell(members, state),
    ...Object.entries(state).flatMap(([name, self]) =>
      self.is === "up" && self.features !== undefined && self.features !== self.version
        ? [`${name} has the features of ${self.features}`]
        : [],
    ),
  ],
  peers: (members, name) => members.filter((other) => roleOf(name) === "router" && roleOf(other.name) === "config"),
  settings: ({ restartTrigger, configuration }, name) => ({
    fixed: [restartTrigger, configuration[roleOf(name)] ?? {}],
    live: undefined,
  }),
  accounts: (name) => (roleOf(name) === "router" ? undefined : memberGroupNameOf(name)),
};

const verticaModel: Model<vertica.Seen> = {
  after: (state, step, wanted) => vertica.after(state, step, wanted),
  during: vertica.during,
  isListed: (state, name) =>
    Object.values(state).some((self) => "left" in self && !self.left && self.hosts?.includes(name)),
  problems: (state, members) => {
    try {
      verticaRun.isWell(members, state);
      return [];
    } catch (error) {
      return [(error as Error).message];
    }
  },
  peers: () => [],
  settings: ({ restartTrigger }) => ({ fixed: restartTrigger, live: undefined }),
  accounts: () => "db",
};

export const models = {
  galera: galeraModel,
  redis: redisModel,
  cassandra: cassandraModel,
  mongodb: mongodbModel,
  vertica: verticaModel,
} as unknown as Record<DatastoreName, Model>;
