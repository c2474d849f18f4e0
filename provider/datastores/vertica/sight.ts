import {
  hiddenWords,
  type Prepared as PreparedMember,
  type SightOf,
  type Sights as SightsOf,
} from "../../member/sight";

export interface Prepared extends PreparedMember {
  held?: true;
  /** The release of the package that is installed, such as `24.4.0-0`. */
  release?: string;
  /** Vertica's installer has set this host up, for that release. */
  enrolled?: true;
  /** As its admintools.conf has them: the hosts of the cluster, and those of them with a node of the database. */
  hosts?: string[];
  listed?: string[];
  /** A tool that an earlier run began still works there. */
  busy?: true;
}

/** What a node says of its database. Members stand by their names, strangers by their addresses. */
export interface View {
  /** The state of each node, such as `UP`, `DOWN` or `RECOVERING`. */
  nodes: Record<string, string>;
  /** Nodes that a rebalance empties. */
  ephemeral: string[];
  /** How many nodes may fail by the database's design, and by the arguments. A preview may know neither. */
  kSafety?: { is: number; wanted: number };
  /** The licence and all parameters are as wanted. */
  tuned: boolean;
  /** The password, the rules for logins and the certificate are as wanted. */
  secured: boolean;
  /** Runs with all that is wanted: no parameter waits for a restart. */
  current: boolean;
}

export type Sight = SightOf<Prepared, View>;
export type Up = Extract<Sight, { is: "up" }>;
export type Sights = SightsOf<Sight>;

export const ups = (sights: Sights): [name: string, view: Up][] =>
  sights.filter((each): each is [string, Up] => each[1].is === "up");

/** The members whose guests answer. */
export const answering = (sights: Sights): SightsOf<Sight & Prepared> =>
  sights.filter((each): each is [string, Sight & Prepared] => "installed" in each[1]);

/** Has a catalog and rows of the database on its volume. */
export const holdsData = (sight: Sight): boolean =>
  "installed" in sight && !sight.left && (sight.is !== "down" || sight.data);

/** Whether clients may ever have written: the database gets its password only once the volumes are marked. */
export const isBegun = (sights: Sights): boolean =>
  answering(sights).some(([, { hasHadData, left }]) => hasHadData && !left);

/** Says in words what was seen, a clause for each member. */
export const evidence = (sights: Sights): string =>
  sights.map(([name, sight]) => `${name} ${wordsOf(sight)}`).join("; ");

function wordsOf(sight: Sight): string {
  if (sight.is === "up") {
    const away = Object.entries(sight.nodes).filter(([, state]) => state !== "UP");
    const seen = away.map(([name, state]) => `, and sees ${name} as ${state}`).join("");
    return `is up in a database of ${Object.keys(sight.nodes).length} nodes${seen}`;
  }
  if (sight.is !== "down") return hiddenWords(sight);
  const left = sight.left ? ", and left the cluster" : "";
  const held = sight.held ? ", and is kept stopped" : "";
  const lost = sight.hasHadData && !sight.data ? ", but once had some" : "";
  return `is down ${sight.data ? "with" : "without"} data${lost}${left}${held}`;
}
