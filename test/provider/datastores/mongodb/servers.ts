import { hostAndPortOf, type MongoDbContext } from "../../../../provider/datastores/mongodb/configuration";
import { optionsSchema } from "../../../../provider/datastores/mongodb/options";
import type { ReplicaSetConfigMember } from "../../../../provider/datastores/mongodb/replication";
import type { Command, MongoshRequest } from "../../../../provider/datastores/mongodb/mongosh";
import { cluster, member } from "../../../support/cluster";

export const shard = ["db-1-1", "db-1-2", "db-1-3"];

const states = { primary: 1, secondary: 2, syncing: 5 };
type State = keyof typeof states | "down";

/**
 * Returns a fake shard of three voters for testing steps. A started member syncs until it has been queried twice.
 * `refused` maps commands to the names of the errors that they fail with. The member `ahead` has newer data than the
 * others. `done` lists the changes in order.
 */
export function servers(first: Record<string, State>, refused: Record<string, string> = {}, ahead?: string) {
  const now = { ...first };
  const done: string[] = [];
  const entryOf = (name: string, _id: number): ReplicaSetConfigMember => ({
    _id,
    host: hostAndPortOf(member(name)),
    votes: 1,
    priority: 1,
  });
  let config = { version: 1, members: shard.map(entryOf) };
  let looks = 0;

  function statusOf(name: string): object {
    if (now[name] === "syncing" && ++looks > 2) {
      now[name] = "secondary";
      done.push(`${name} has all data`);
    }
    const numberOf = (each: string) => states[now[each] as keyof typeof states] ?? 8;
    return {
      myState: numberOf(name),
      optimes: { appliedOpTime: { t: 1, ts: { $timestamp: { t: name === ahead ? 101 : 100, i: 1 } } } },
      members: shard.map((each) => ({ name: hostAndPortOf(member(each)), state: numberOf(each), health: 1 })),
    };
  }

  function replyTo(name: string, command: Command): object {
    const [word = ""] = Object.keys(command);
    if (refused[word]) return { ok: 0, codeName: refused[word], errmsg: refused[word] };
    if (command.force) {
      now[name] = "primary";
      done.push(`${word} is forced`);
    }
    if (word === "replSetGetStatus") return statusOf(name);
    if (word === "replSetGetConfig") return { config, commitmentStatus: true };
    if (word === "replSetStepDown") {
      Object.assign(now, { [name]: "secondary", [shard.find((each) => each !== name)!]: "primary" });
      done.push(`${name} steps down`);
    }
    if (word === "replSetReconfig") {
      config = command.replSetReconfig as typeof config;
      done.push(`votes ${config.members.map(({ votes }) => votes).join(" ")}`);
    }
    return {};
  }

  function answer(name: string, command: string, input = ""): string {
    if (command.includes("mongosh"))
      return JSON.stringify(
        (JSON.parse(input) as MongoshRequest).commands.map((each) => ({ ok: 1, ...replyTo(name, each) })),
      );
    const [, act] = /systemctl (start|stop)/.exec(command) ?? [];
    if (act) {
      now[name] = act === "start" ? "syncing" : "down";
      done.push(`${act} ${name}`);
    }
    return command.includes("ActiveState") ? `ActiveState=${now[name] === "down" ? "inactive" : "active"}` : "";
  }

  const guest = async (name: string) => ({
    name,
    log: () => undefined,
    probe: async (command: string, input?: string) => answer(name, command, input),
    run: async (command: string, input?: string) => answer(name, command, input),
    write: async (_: string, text: string) => done.push(`mark ${name} ${/"hasHadData".*[^}\n]/.exec(text)?.[0]}`) > 0,
  });
  const { spec, ...rest } = cluster(shard, {}, guest);
  const set: MongoDbContext = { ...rest, spec: { ...spec, options: optionsSchema.parse({}) } };
  return { set, done };
}
