import { existsSync, readFileSync } from "node:fs";
import { homedir, userInfo } from "node:os";
import { join } from "node:path";
import type { Document, Node, Pair, Scalar, YAMLMap } from "yaml";

/** One cloud's entry in clouds.yaml. Every scalar except `verify` is a string, exactly as written. */
export interface Entry {
  profile?: string;
  cloud?: string;
  auth?: Record<string, string | undefined>;
  auth_type?: string;
  identity_api_version?: string;
  region_name?: string;
  regions?: (string | { name: string; values?: Entry })[];
  cacert?: string;
  cert?: string;
  key?: string;
  verify?: boolean;
}

type Yaml = typeof import("yaml");
type Value = string | boolean | undefined | Value[] | { [key: string]: Value };
type Fields = Record<string, Value>;

/** Loads a cloud's entry from clouds.yaml, merged with its profile, secure.yaml and its region's values. */
export function entryOf(
  name: string,
  region: string | undefined,
  environment: Record<string, string | undefined>,
  yaml: Yaml,
): Entry {
  const own = ownEntryOf(name, environment.OS_CLIENT_CONFIG_FILE, yaml);
  const profile = profileOf(name, own, yaml);
  const entry = over(read(placeOf("secure"), "clouds", yaml)[name], over(own, profile)) as Entry;
  entry.verify ??= true;
  const regions = entry.regions?.filter((each) => typeof each !== "string") ?? [];
  return over(regions.find((each) => each.name === region)?.values, entry) as Entry;
}

/** Returns a cloud's entry from clouds.yaml alone, before merging. */
function ownEntryOf(name: string, configured: string | undefined, yaml: Yaml): Entry {
  const file = configured && existsSync(configured) ? configured : placeOf("clouds");
  if (file === undefined)
    throw new Error(
      `cannot find a clouds.yaml for the cloud ${JSON.stringify(name)}: searched OS_CLIENT_CONFIG_FILE, the current directory, ~/.config/openstack and /etc/openstack`,
    );
  const entry = read(file, "clouds", yaml)[name];
  if (entry === undefined)
    throw new Error(
      `cannot find the cloud ${JSON.stringify(name)} in ${file}: use a cloud from that file, or add this one`,
    );
  return entry;
}

/** Returns the clouds-public.yaml profile that an entry refers to, or an empty entry if it refers to none. */
function profileOf(name: string, own: Entry, yaml: Yaml): Entry {
  const profile = own.profile || own.cloud;
  if (!profile) return {};
  const entry = read(placeOf("clouds-public"), "public-clouds", yaml)[profile];
  if (entry === undefined)
    throw new Error(
      `cannot find the profile ${JSON.stringify(profile)} of the cloud ${name} in clouds-public.yaml: add the profile there, or remove it from the cloud's entry and set auth_url`,
    );
  return entry;
}

/**
 * Returns the first match for an OpenStack client configuration file in the search path. Like the OpenStack plugin, it
 * takes the home directory from the user database, not from HOME.
 */
function placeOf(file: string): string | undefined {
  const folders = [process.cwd(), join(home(), ".config/openstack"), "/etc/openstack"];
  return [".yaml", ".yml"]
    .flatMap((ending) => folders.map((folder) => join(folder, `${file}${ending}`)))
    .find((each) => existsSync(each));
}

function home(): string {
  try {
    return userInfo().homedir;
  } catch {
    return homedir();
  }
}

/** Deep-merges two values, preferring `override`. An empty string or `false` counts as unset. */
function over(upper: unknown, lower: unknown): unknown {
  if (upper === undefined || upper === "" || upper === false) return lower ?? upper;
  if (Array.isArray(upper) && Array.isArray(lower)) return [...(upper as unknown[]), ...(lower as unknown[])];
  if (!isFields(upper) || !isFields(lower)) return upper;
  return Object.fromEntries(
    [...new Set([...Object.keys(upper), ...Object.keys(lower)])].map((key) => [key, over(upper[key], lower[key])]),
  );
}

const isFields = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);

function read(file: string | undefined, key: string, yaml: Yaml): Record<string, Entry | undefined> {
  if (file === undefined) return {};
  const [document] = yaml.parseAllDocuments(readFileSync(file, "utf8"), {
    schema: "failsafe",
    uniqueKeys: false,
  }) as Document[];
  // Omit the parser's message, because it quotes the line, which may contain a password.
  const [wrong] = document?.errors ?? [];
  if (wrong) throw new Error(`cannot parse ${file}: invalid YAML at line ${wrong.linePos?.[0].line ?? 1}`);
  try {
    return (
      ((document?.contents ? (valueOf(document.contents, { document, yaml }) as Fields)[key] : undefined) as
        Record<string, Entry> | undefined) ?? {}
    );
  } catch (error) {
    throw new Error(`${file}: ${(error as Error).message}`, { cause: error });
  }
}

/** A YAML document, and the `yaml` module, which provides the node type checks. */
interface Source {
  document: Document;
  yaml: Yaml;
}

/**
 * Converts a YAML node as the OpenStack plugin does: a scalar becomes a string, and a map is merged into `existing`,
 * the value that its key already has. `path` lists the node's ancestors.
 */
function valueOf(node: unknown, source: Source, before?: Value, path: Node[] = []): Value {
  const { document, yaml } = source;
  const real = yaml.isAlias(node) ? node.resolve(document) : (node as Node | null);
  if (!real) return undefined;
  if (path.includes(real)) throw new Error("a YAML anchor must not contain an alias to itself: remove the alias");
  const within = [...path, real];
  if (yaml.isSeq(real)) return real.items.map((item) => valueOf(item, source, undefined, within));
  if (yaml.isScalar(real)) return isNone(real) ? undefined : String(real.value);
  const fields: Fields = isFields(before) ? before : {};
  for (const pair of (real as YAMLMap).items) addField(fields, pair, source, within);
  return fields;
}

const isNone = ({ type, value }: Scalar): boolean => type === "PLAIN" && /^(~|null|Null|NULL)?$/.test(String(value));

/**
 * Adds a map entry to the fields read so far. A merge key (`<<`) is expanded in place, so a later map with the same key
 * extends the merged one instead of replacing it.
 */
function addField(fields: Fields, { key, value }: Pair, source: Source, path: Node[]): void {
  const name = String(key);
  if (name === "<<") {
    const merged = source.yaml.isSeq(value) ? value.items.toReversed() : [value];
    for (const map of merged) valueOf(map, source, fields, path);
    return;
  }
  // Duplicate cloud entries, which are two levels down, replace each other instead of being merged.
  const before = path.length === 2 ? undefined : fields[name];
  const now = valueOf(value, source, before, path);
  fields[name] = name === "verify" && typeof now === "string" ? flag(now, "verify") : now;
}

/** Parses a YAML 1.1 boolean. */
function flag(text: string, name: string): boolean {
  if (/^(y|yes|true|on)$/i.test(text)) return true;
  if (/^(n|no|false|off)$/i.test(text)) return false;
  throw new Error(`${name} must be true or false`);
}
