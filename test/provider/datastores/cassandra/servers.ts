import { optionsSchema } from "../../../../provider/datastores/cassandra/options";
import { cluster, member } from "../../../support/cluster";

/** The simulated state of db-2's server. */
export interface Server {
  mode: string;
  /** The state of its unit. */
  unit: string;
  /** Its status code in `nodetool status`. Undefined once it has left. */
  letters?: string;
  /** Defaults to the rack of db-1. */
  rack?: string;
  /** Replies that differ from a healthy server's, keyed by a substring of the command or its input. */
  answers?: Record<string, string | Error>;
}

/** The cqlsh error when a majority of an account's replicas are down. */
export const noQuorum = new Error(
  `AuthenticationFailed('Error from server: code=0100 [Bad credentials] message="Unable to perform authentication: Cannot achieve consistency level QUORUM"')`,
);

const line = (name: string, letters: string, rack = "az1") =>
  `${letters}  ${member(name).address}  1 KiB  16  50%  00000000-0000-0000-0000-00000000000${name.at(-1)}  ${rack}\n`;

/**
 * Returns a fake ring for testing steps, with a healthy db-1 and a configurable db-2. `effects` maps a substring of a
 * command to db-2's state after that command. `done` returns the commands run on db-2, their input, and the files
 * written there.
 */
export function servers(first: Server, effects: Record<string, Partial<Server>> = {}) {
  const second = { ...first };
  const done: string[] = [];
  const status = () => line("db-1", "UN") + (second.letters ? line("db-2", second.letters, second.rack) : "");
  const answersOf = ({ mode, unit, answers }: Server): Record<string, string | Error> => ({
    InactiveEnterTimestampMonotonic: "3600",
    "blkid -p": "disk=blank\n",
    "nodetool netstats": `Mode: ${mode}\nNot sending any streams.\n`,
    "nodetool status": status(),
    "nodetool describecluster": "\t\td03783d7-b468-3c1a-82f1-8e30b2edde8b: [198.18.0.11]\n",
    "cassandra.service": `ActiveState=${unit}`,
    "ss -Hltn": unit === "active" ? "LISTEN" : "",
    ...answers,
  });
  const guest = async (name: string) => ({
    name,
    log: () => undefined,
    probe: async (command: string, input = "", { keep } = { keep: false }) => {
      // queries.test.ts covers the shared JVM. Here every query falls back to the command.
      if (keep) return "failed\n";
      const answers = answersOf(name === "db-2" ? second : { mode: "NORMAL", unit: "active" });
      const answer = Object.entries(answers).find(([words]) => (command + input).includes(words))?.[1] ?? "";
      if (answer instanceof Error) throw answer;
      return answer;
    },
    run: async (command: string, input = "") => {
      if (name === "db-2") done.push(`${command}\n${input}`);
      for (const [words, change] of Object.entries(effects)) if (command.includes(words)) Object.assign(second, change);
      return "";
    },
    write: async (_: string, content: string) => done.push(content) > 0,
  });
  const { spec, ...rest } = cluster(["db-1", "db-2"], {}, guest);
  const ring = {
    ...rest,
    authority: { certificate: "", key: "no key" },
    spec: { ...spec, options: optionsSchema.parse({ racks: ["az1"] }) },
  };
  return { ring, second, done: () => done.join("\n") };
}
