import { dirname } from "node:path";
import { createHash } from "node:crypto";
import { bundle } from "../../../security/bundle";
import type { Guest } from "../../../guest/guest";
import { mountPoint } from "../../../guest/volume";
import type { Authority } from "../../../document/inputs";
import { cnf, render, word } from "../../../member/template";
import type { ServerPackages } from "../../../member/upgrade";
import type { Member, ClusterSpec } from "../../../planning/spec";
import { groupOf, mayKeepGroup } from "./group";
import type { Options } from "../options";
import { apart } from "./replication";
import { literalLine, settingLine } from "./spelling";
import { vendorOf, vendors, type Vendor } from "../vendors/vendor";

/** Whose server a guest has, as its packages name it. */
export function ownPackages(guest: Guest): ServerPackages {
  const { server, title, families, unit } = vendorOf(guest);
  return { server: { name: server, title }, families, unit: `${unit}.service` };
}

/** What a member runs on, as apt takes it: it fetches nothing where it is not offered the wanted major version. */
export function ofVersion({ packages, families }: Vendor, version: string | undefined): string[] {
  const isOfServer = (name: string) => name.startsWith(families[0]!);
  return packages.map((name) => (version !== undefined && isOfServer(name) ? `${name}=1:${version}.*` : name));
}

/** Below the volume's root, beside the marker: a state transfer empties this directory whole. */
export const dataDirectory = "mysql";
export const dataPath = `${mountPoint}/${dataDirectory}`;
/** A file in a data directory that was made for a new cluster which no client could log in to yet. */
export const unsecured = "unsecured";
/**
 * A file in the data directory of a member that the others threw out, for its rows differ from theirs: it may hold the
 * only copy of some.
 */
export const differs = "differs-from-others";
/** Below the volume's root: a state transfer makes it anew, and nothing else does. */
export const transferFile = `${dataDirectory}/ibdata1`;
/**
 * Where `mariadb-upgrade` writes down of which version the system tables are; the second is how it was called before
 * 11.0.
 */
export const tablesFile = "mariadb_upgrade_info";
export const formerTablesFile = "mysql_upgrade_info";
/** A shell condition: Galera knows of no history here, and will ask for a whole state. */
export const noHistory = `! grep -q '^uuid: *[0-9a-f-]*[1-9a-f]' ${dataPath}/grastate.dat 2>/dev/null`;
/** The options that the server runs with: those it was started with, and what it took since. */
export const runningFile = "/run/datastores/options";
export const certificates = "/etc/mysql/datastore";
/**
 * Sums of authorities that were dropped, and that Galera trusts until its server is started anew: of those that it has
 * read it gives up none.
 */
export const droppedFile = "/run/datastores/dropped";
/** What MariaDB said of the position of data that were not closed. */
export const positionFile = "/run/datastores/position";

export const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

/** Names what a member is started anew for beside its settings, as a sum that tells neither of them. */
function restartSum({ restartTrigger, upgradeTrigger, gcacheSize }: Options): string | undefined {
  const reasons = [
    restartTrigger,
    gcacheSize && `gcache.size ${gcacheSize}`,
    upgradeTrigger ? `packages ${upgradeTrigger}` : undefined,
  ].filter((each) => each !== undefined);
  return reasons.length === 0 ? undefined : sha256(reasons.join("\n"));
}

/**
 * MariaDB's options of one member, and whose certificates it was configured with. It holds no secret. `before` is the
 * text that it has now. Earlier releases wrote some lines otherwise for the same arguments: a group's name that is too
 * long, and settings letter for letter. Each such line stays where it stands, for a release alone changes no file.
 */
export function optionsText(
  spec: ClusterSpec<Options>,
  self: Member,
  authority: Pick<Authority, "certificate" | "trusted">,
  before = "",
): string {
  const { owner, options, members } = spec;
  const { settings, parts } = apart(options.configuration);
  const present = new Set(before.split("\n"));
  const keepsGroup = mayKeepGroup(spec) && present.has(literalLine("wsrep_cluster_name", owner.cluster));
  const provider = [
    options.gcacheSize && `gcache.size=${options.gcacheSize}`,
    ...parts.map(([key, value]) => `${key}=${value}`),
  ].filter(Boolean);
  return render(dirname(__dirname), "datastore.cnf", cnf, {
    vendor: vendors[options.vendor].name,
    authority: sha256(bundle(authority)),
    certificates,
    cluster: keepsGroup ? owner.cluster : groupOf(owner.cluster),
    data: dataPath,
    members,
    provider,
    restart: restartSum(options),
    self,
    settings: settings.map(([key, value]) =>
      (present.has(literalLine(key, value)) ? literalLine : settingLine)(key, value),
    ),
  });
}

/** Members know each other by name without a resolver: one that hangs makes each state transfer take minutes. */
export const hostsText = (spec: ClusterSpec<Options>): string =>
  render(dirname(__dirname), "hosts", word, { members: spec.members });
