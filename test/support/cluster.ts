import type { RunContext } from "../../provider/member/runContext";
import type { Options } from "../../provider/datastores/galera/options";
import type { Guest } from "../../provider/guest/guest";
import type { Member } from "../../provider/planning/spec";

export const member = (name: string): Member => ({
  name,
  address: `198.18.0.1${name.slice(-1)}`,
  server: `server-of-${name}`,
  volume: `volume-of-${name}-0123456789`,
});

/** A cluster for tests of steps and loops. Its secrets are dummies. */
export const cluster = (
  members: string[],
  options: Partial<Options>,
  guest: (name: string) => Promise<Guest>,
  leaving: string[] = [],
): RunContext<Options> => ({
  spec: {
    owner: { project: "shop", stack: "test", cluster: "db" },
    members: members.map(member),
    options: { vendor: "mariadb", configuration: {}, ...options },
  },
  leaving: leaving.map(member),
  passwords: ["not-a-secret"],
  authority: { certificate: "", key: "" },
  guest,
});

/** Returns the statuses as observed for a desired major version: packages of another version count as not installed. */
export const under = <Status extends object>(
  version: string | undefined,
  observed: Record<string, Status>,
): Record<string, Status> =>
  Object.fromEntries(
    Object.entries(observed).map(([name, status]) => {
      const has = (status as { version?: string }).version;
      return [
        name,
        version === undefined || has === undefined || has === version ? status : { ...status, installed: false },
      ];
    }),
  );
