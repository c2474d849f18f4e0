import type { z } from "zod";
import type { Severity } from "../member/demands";
import type { Refused } from "../errors";
import type { Guest } from "../guest/guest";
import type { Needs } from "../guest/machine";
import type { Software } from "../planning/versions";
import type { Cluster } from "../member/cluster";
import type { Doubt } from "../member/known";
import type { MemberSight } from "../member/sight";
import type { ApprovalRules } from "../planning/approval";
import type { Step } from "../planning/step";
import type { Member, Wanted } from "../planning/topology";

/** What people are told of one member: how it is at this moment. */
export interface Report {
  /** What it is to its cluster, in a word. */
  role: string;
  /** How it is, as the database says. */
  state: string;
  /**
   * How far it is behind the others, in words and in the datastore's own measures; nothing of one that does not run.
   */
  lag?: { words: string; measures: Record<string, number> };
  /** Of the database that runs, or would. */
  version?: string;
  /** What is wrong with it, and a command on the member that shows it; the datastore's journal when left out. */
  wrong?: { what: string; shownBy?: string };
}

/** What is to be otherwise than it was. */
export interface Change<Options> {
  members: boolean;
  /** Undefined where it is not known yet. */
  options?: { was: Options; wanted: Options };
  /** In words, where other passwords are to work than did. */
  passwords?: string;
}

/** A command that reads its input, and what stands there before that of people, such as an account. */
export interface Reading {
  command: string;
  before?: string;
}

/** Everything the provider needs to know about one kind of database. */
export interface Datastore<Options, Seen extends MemberSight, Do extends string> {
  /** What users may set. `restartTrigger` is among them, for all clusters take it. */
  options: z.ZodType<Options> & Pick<z.ZodObject, "shape">;
  /**
   * Which of these settings, the names in the option `configuration`, the wanted server may not know. No server is
   * asked: a preview reaches none.
   */
  doubts(settings: string[], wanted: Software): Doubt[];
  /** The argument that gives the password of its administrator, or of its clients. */
  password: string;
  /** Looks at one guest. Changes nothing. */
  observe(cluster: Cluster<Options>, member: Member): Promise<Seen>;
  /** Looks at one guest for people. Changes nothing. */
  report(cluster: Cluster<Options>, member: Member): Promise<Report>;
  /**
   * What the database of a member answers its administrator, in these words of its own. What they change is a person's
   * doing.
   */
  command(cluster: Cluster<Options>, guest: Guest, words: string[]): Promise<string>;
  /**
   * How a member does what a person gives it by standard input, such as a dump; none where the database takes no such.
   */
  reads?(cluster: Cluster<Options>, guest: Guest): Promise<Reading>;
  /** What `observe` would see of a new server: this and `recall` let a preview plan without SSH. */
  blank: Seen;
  /**
   * What a preview takes the members for: as last seen, and well where nothing is known or where it may have passed
   * since.
   */
  recall(members: string[], seen: Record<string, Seen | undefined>, leaving?: string[]): Record<string, Seen>;
  /** What is seen of members whose cluster was stopped in order. */
  stopped(members: string[]): Record<string, Seen>;
  /** What of it is remembered. Nothing that changes by itself: a refresh would show it each time. */
  kept(seen: Record<string, Seen>): Record<string, Seen>;
  /** What is seen of a member whose server was made again over its volume. */
  underNew(sight: Seen): Seen;
  /** What is seen of others once members, as last seen, are gone with their volumes. Left out, they are as before. */
  bereft?(others: Record<string, Seen>, gone: Record<string, Seen>): Record<string, Seen>;
  /**
   * Why the servers of members, of those as last seen, may not be taken away yet: what they do is first to be handed
   * over. Left out, any other member does the same.
   */
  stillNeeded?(replaced: string[], seen: Record<string, Seen>): Refused | undefined;
  /** Keeps the members from recovering the cluster by themselves, until the next run. Only where they do that. */
  pauseRecovery?(cluster: Cluster<Options>, member: Member): Promise<void>;
  /** Options that a cluster which runs cannot be given anew. */
  frozen: string[];
  /** Why the data that a cluster has do not allow it other options. */
  lasting?(was: Options, wanted: Options): string | undefined;
  /** What is seen of a member once the cluster is to have other members, or other options. */
  outdated(sight: Seen, change: Change<Options>): Seen;
  /** How many of these members may be away at a time, and why no more. */
  mayBeAway(members: string[]): { most: number; because: string };
  /**
   * The members whose machines are new to the cluster, and how grave what is found of each may be. None while data wait
   * to be served again.
   */
  newcomers(members: string[], seen: Record<string, Seen>): Record<string, Severity>;
  /** What a member needs of its machine. Its name tells its role, where members have such. */
  needs(options: Options, member: string): Needs;
  /**
   * Pure: the ordered steps from what is seen, also of members that are to leave, to what is wanted. Throws `Refused`.
   */
  plan(want: Wanted, seen: Record<string, Seen>): Step<Do>[];
  /** For every step, whether a run may perform it although the preview did not list it. */
  approval: ApprovalRules<Do>;
  /**
   * What is done on a member, by the word that the plan has for it. A run may have been cut in the middle: what is done
   * already is left as it is.
   */
  steps: Record<Do, (cluster: Cluster<Options>, member: Member, step: Step<Do>) => Promise<void>>;
}

/** Any kind: what it saw is given back to it alone. */
export type AnyDatastore = Datastore<unknown, MemberSight, string>;

export const datastore = <O, S extends MemberSight, Do extends string>(it: Datastore<O, S, Do>): Datastore<O, S, Do> =>
  it;
