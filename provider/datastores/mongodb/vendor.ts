import type { AptSource } from "../../guest/aptSources";
import type { UpgradablePackages } from "../../member/upgrade";
import type { Options } from "./options";
import { memberHasDataVolume } from "./roles";

/** The names and package sources that differ between MongoDB distributions. */
interface Vendor {
  /** The package names of the server, the router and the shell. */
  mongod: string;
  mongos: string;
  mongosh: string;
  /** The common prefix of the vendor's package names. */
  family: string;
  /** The system user that the vendor's packages create. */
  user: string;
  /** Returns the vendor's apt repository for Debian 12. */
  repository(version: string): AptSource;
}

export const vendors: Record<Options["vendor"], Vendor> = {
  mongodb: {
    mongod: "mongodb-org-server",
    mongos: "mongodb-org-mongos",
    mongosh: "mongodb-mongosh",
    family: "mongodb",
    user: "mongodb",
    repository: (version) => ({
      source: `deb https://repo.mongodb.org/apt/debian bookworm/mongodb-org/${version} main`,
      key: `https://pgp.mongodb.com/server-${version}.asc`,
    }),
  },
  percona: {
    mongod: "percona-server-mongodb-server",
    mongos: "percona-server-mongodb-mongos",
    mongosh: "percona-mongodb-mongosh",
    family: "percona",
    user: "mongod",
    repository: (version) => ({
      source: [`psmdb-${version.replace(".", "")}`, "telemetry"]
        .map((name) => `deb https://repo.percona.com/${name}/apt bookworm main`)
        .join("\n"),
      key: "https://repo.percona.com/yum/PERCONA-PACKAGING-KEY",
    }),
  },
};

/** Returns the name of the server binary that a member runs. */
export const serverBinaryOf = (member: string): "mongod" | "mongos" =>
  memberHasDataVolume(member) ? "mongod" : "mongos";

export const systemdUnitOf = (member: string): string => `${serverBinaryOf(member)}.service`;

/** The packages, systemd unit and system user that MongoDB needs on a member. */
export interface MemberSoftware extends UpgradablePackages {
  packages: string[];
  user: string;
}

export function softwareForMember({ vendor }: Pick<Options, "vendor">, member: string): MemberSoftware {
  const { mongosh, family, user, [serverBinaryOf(member)]: name } = vendors[vendor];
  return {
    server: { name, title: "MongoDB" },
    families: [family],
    unit: systemdUnitOf(member),
    packages: memberHasDataVolume(member) ? [name, mongosh, "xfsprogs"] : [name, mongosh],
    user,
  };
}
