import { existsSync, readFileSync } from "node:fs";
import { homedir, userInfo } from "node:os";
import { join } from "node:path";
import type { Document, Node, Pair, Scalar, YAMLMap } from "yaml";

/** One cloud's entry in clouds.yaml. Every scalar except `verify` is a string, exactly as written. */
export interface CloudEntry {
  profile?: string;
  cloud?: string;
  auth?: Record<string, string | undefined>;
  auth_type?: string;
  identity_api_version?: string;
  region_name?: string;
  regions?: (string | { name: string; values?: CloudEntry })[];
  cacert?: string;
  cert?: string;
  key?: string;
  verify?: boolean;
}

type Yaml = typeof import("yaml");
type Value = string | boolean | undefined | Value[] | { [key: string]: Value };
type Fields = Record<string, Value>;

/** Loads a cloud's entry from clouds.yaml, merged with its profile, secure.yaml and its region's values. */
export function loadCloudEntry(
  name: string,
  region: string | undefined,
  environment: Record<string, string | undefined>,
  yaml: Yaml,
): CloudEntry {
  const baseEntry = readBaseEntry(name, environment.OS_CLIENT_CONFIG_FILE, yaml);
  const profile = readProfile(name, baseEntry, yaml);
  const entry = merge(
    readSection(findConfigFile("secure"), "clouds", yaml)[name],
    merge(baseEntry, profile),
  ) as CloudEntry;
  entry.verify ??= true;
  const regions = entry.regions?.filter((candidate) => typeof candidate !== "string") ?? [];
  return merge(regions.find((candidate) => candidate.name === region)?.values, entry) as CloudEntry;
}

/** Returns a cloud's entry from clouds.yaml alone, before merging. */
function readBaseEntry(name: string, configuredPath: string | undefined, yaml: Yaml): CloudEntry {
  const file = configuredPath && existsSync(configuredPath) ? configuredPath : findConfigFile("clouds");
  if (file === undefined)
    throw new Error(
      `cannot find a clouds.yaml for the cloud ${JSON.stringify(name)}: searched OS_CLIENT_CONFIG_FILE, the current directory, ~/.config/openstack and /etc/openstack`,
    );
  const entry = readSection(file, "clouds", yaml)[name];
  if (entry === undefined)
    throw new Error(
      `cannot find the cloud ${JSON.stringify(name)} in ${file}: use a cloud from that file, or add this one`,
    );
  return entry;
}

/** Returns the clouds-public.yaml profile that an entry refers to, or an empty entry if it refers to none. */
function readProfile(name: string, baseEntry: CloudEntry, yaml: Yaml): CloudEntry {
  const profile = baseEntry.profile || baseEntry.cloud;
  if (!profile) return {};
  const entry = readSection(findConfigFile("clouds-public"), "public-clouds", yaml)[profile];
  if (entry === undefined)
    throw new Error(
      `cannot find the profile ${JSON.stringify(profile)} of the cloud ${name} in clouds-public.yaml: add the profile there, or remove it from the cloud's entry and set auth_url`,
    );
  return entry;
}

/**
 * Returns the path of an OpenStack client configuration file, such as clouds.yaml, from the first standard directory
 * that has it. Like the OpenStack plugin, this takes the home directory from the user database, not from HOME.
 */
function findConfigFile(file: string): string | undefined {
  const folders = [process.cwd(), join(homeDirectory(), ".config/openstack"), "/etc/openstack"];
  return [".yaml", ".yml"]
    .flatMap((extension) => folders.map((folder) => join(folder, `${file}${extension}`)))
    .find((candidate) => existsSync(candidate));
}

function homeDirectory(): string {
  try {
    return userInfo().homedir;
  } catch {
    return homedir();
  }
}

/** Deep-merges two values, preferring `override`. An empty string or `false` counts as unset. */
function merge(override: unknown, base: unknown): unknown {
  if (override === undefined || override === "" || override === false) return base ?? override;
  if (Array.isArray(override) && Array.isArray(base)) return [...(override as unknown[]), ...(base as unknown[])];
  if (!isFields(override) || !isFields(base)) return override;
  return Object.fromEntries(
    [...new Set([...Object.keys(override), ...Object.keys(base)])].map((key) => [key, merge(override[key], base[key])]),
  );
}

const isFields = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);

function readSection(file: string | undefined, key: string, yaml: Yaml): Record<string, CloudEntry | undefined> {
  if (file === undefined) return {};
  const [document] = yaml.parseAllDocuments(readFileSync(file, "utf8"), {
    schema: "failsafe",
    uniqueKeys: false,
  }) as Document[];
  // Omit the parser's message, because it quotes the line, which may contain a password.
  const [syntaxError] = document?.errors ?? [];
  if (syntaxError) throw new Error(`cannot parse ${file}: invalid YAML at line ${syntaxError.linePos?.[0].line ?? 1}`);
  try {
    return (
      ((document?.contents ? (convertNode(document.contents, { document, yaml }) as Fields)[key] : undefined) as
        Record<string, CloudEntry> | undefined) ?? {}
    );
  } catch (error) {
    throw new Error(`${file}: ${(error as Error).message}`, { cause: error });
  }
}

/** A YAML document, and the `yaml` module, which provides the node type checks. */
interface YamlSource {
  document: Document;
  yaml: Yaml;
}

/**
 * Converts a YAML node to a plain value, as the OpenStack plugin does. Scalars become strings. `path` lists the node's
 * ancestors.
 *
 * If a key appears twice, `existing` is its earlier value. A map's fields are then added to that value.
 */
function convertNode(node: unknown, source: YamlSource, existing?: Value, path: Node[] = []): Value {
  const { document, yaml } = source;
  const resolved = yaml.isAlias(node) ? node.resolve(document) : (node as Node | null);
  if (!resolved) return undefined;
  if (path.includes(resolved)) throw new Error("a YAML anchor must not contain an alias to itself: remove the alias");
  const childPath = [...path, resolved];
  if (yaml.isSeq(resolved)) return resolved.items.map((item) => convertNode(item, source, undefined, childPath));
  if (yaml.isScalar(resolved)) return isNull(resolved) ? undefined : String(resolved.value);
  const fields: Fields = isFields(existing) ? existing : {};
  for (const pair of (resolved as YAMLMap).items) addField(fields, pair, source, childPath);
  return fields;
}

const isNull = ({ type, value }: Scalar): boolean => type === "PLAIN" && /^(~|null|Null|NULL)?$/.test(String(value));

/**
 * Adds one key and value of a YAML map to `fields`. For a merge key (`<<`), it adds the fields of the referenced maps.
 * If a key repeats and both values are maps, the two maps are merged.
 */
function addField(fields: Fields, { key, value }: Pair, source: YamlSource, path: Node[]): void {
  const name = String(key);
  if (name === "<<") {
    const merged = source.yaml.isSeq(value) ? value.items.toReversed() : [value];
    for (const map of merged) convertNode(map, source, fields, path);
    return;
  }
  // Duplicate cloud entries, which are two levels down, replace each other instead of being merged.
  const existing = path.length === 2 ? undefined : fields[name];
  const converted = convertNode(value, source, existing, path);
  fields[name] = name === "verify" && typeof converted === "string" ? parseBoolean(converted, "verify") : converted;
}

/** Parses a YAML 1.1 boolean. */
function parseBoolean(text: string, name: string): boolean {
  if (/^(y|yes|true|on)$/i.test(text)) return true;
  if (/^(n|no|false|off)$/i.test(text)) return false;
  throw new Error(`${name} must be true or false`);
}
