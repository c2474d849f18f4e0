import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import ejs from "ejs";
import { stringify } from "yaml";
import { controlPlaneDaemons, computeHostZones } from "./daemons";
import { images } from "./image";
import type { Mirror } from "./mirror";
import type { NetworkLayout } from "./network";
import { packageServer } from "./packages";

const templates = join(__dirname, "openstack");

/** The passwords of one devcloud. They are alphanumeric, so they need no escaping in any file format. */
interface Secrets {
  admin: string;
  member: string;
  service: string;
  database: string;
  queue: string;
}

function loadOrCreateSecrets(file: string): Secrets {
  if (!existsSync(file)) {
    const password = () => randomBytes(16).toString("hex");
    const generated: Secrets = {
      admin: password(),
      member: password(),
      service: password(),
      database: password(),
      queue: password(),
    };
    writeFileSync(file, JSON.stringify(generated), { mode: 0o600 });
  }
  return JSON.parse(readFileSync(file, "utf8")) as Secrets;
}

/** Creates Keystone's staged key and primary key, unless they exist. */
function ensureKeystoneKeys(repository: string): void {
  mkdirSync(repository, { recursive: true, mode: 0o700 });
  for (const name of ["0", "1"].map((number) => join(repository, number)))
    if (!existsSync(name)) writeFileSync(name, `${randomBytes(32).toString("base64url")}=`, { mode: 0o600 });
}

/** Returns the region of a devcloud and its Keystone. A second region uses the first one's, and its passwords. */
function identityOf(etc: string, { api }: NetworkLayout, first?: FirstRegion) {
  const secrets = loadOrCreateSecrets(join(first?.etc ?? etc, "secrets.json"));
  return { secrets, keystone: `${first?.api ?? api}:5000`, region: first ? "RegionTwo" : "RegionOne" };
}

/** The configuration folder and the API address of the devcloud that a second region belongs to. */
export interface FirstRegion {
  etc: string;
  api: string;
}

/**
 * Writes the configuration of every daemon into `etc`. Also writes the users' clouds.yaml, both to `clouds` for use on
 * the host and into `etc` for use in the container.
 */
export function writeConfiguration(
  etc: string,
  clouds: string,
  network: NetworkLayout,
  { proxy, first }: Mirror & { first?: FirstRegion },
): void {
  for (const repository of ["fernet", "credential"]) ensureKeystoneKeys(join(etc, repository));
  const identity = identityOf(etc, network, first);
  const passwords = identity.secrets;
  const { api } = network;
  const data = {
    ...identity,
    api,
    address: network.inside,
    queue: `rabbit://openstack:${passwords.queue}@127.0.0.1:5672/`,
    daemons: controlPlaneDaemons(network),
    place: network,
    proxy,
    served: packageServer,
  };
  const write = (name: string, content: string) => {
    mkdirSync(dirname(join(etc, name)), { recursive: true, mode: 0o700 });
    writeFileSync(join(etc, name), content, { mode: 0o600 });
  };
  for (const template of readdirSync(templates, { recursive: true, encoding: "utf8" }).filter((name) =>
    /^[^_].*\.ejs$/.test(name),
  )) {
    const filename = join(templates, template);
    write(
      template.replace(/\.ejs$/, ""),
      ejs.render(readFileSync(filename, "utf8"), data, { filename, escape: String }),
    );
  }
  write("secrets.json", JSON.stringify(passwords));
  for (const host of Object.keys(computeHostZones))
    write(`${host}.conf`, `[DEFAULT]\nhost = ${host}\nstate_path = /var/lib/devcloud/nova/${host}\n`);
  write(
    "seed.json",
    JSON.stringify({ ...identity, api, network, hosts: computeHostZones, images: Object.keys(images) }),
  );
  const entries = {
    devcloud: cloudEntry(identity, "devcloud", passwords.member),
    "devcloud-other": cloudEntry(identity, "other", passwords.member),
    "devcloud-admin": cloudEntry(identity, "admin", passwords.admin),
  };
  for (const file of [clouds, join(etc, "clouds.yaml")])
    writeFileSync(file, stringify({ clouds: entries }), { mode: 0o600 });
}

/** The address of an S3 API, and a key pair for it. */
export interface S3Access {
  endpoint: string;
  accessKey: string;
  secretKey: string;
}

/** Returns two key pairs for the same account of Swift's S3 API. */
export function s3KeysOf(etc: string, { api }: NetworkLayout): [S3Access, S3Access] {
  const { member } = loadOrCreateSecrets(join(etc, "secrets.json"));
  const endpoint = `${api}:8080`;
  return [
    { endpoint, accessKey: "devcloud:first", secretKey: `${member}1` },
    { endpoint, accessKey: "devcloud:second", secretKey: `${member}2` },
  ];
}

/** Returns a clouds.yaml entry. Each user has a project of the same name. */
const cloudEntry = ({ keystone, region }: { keystone: string; region: string }, user: string, password: string) => ({
  region_name: region,
  regions: ["RegionOne", "RegionTwo"],
  interface: "public",
  identity_api_version: 3,
  auth: {
    auth_url: `${keystone}/v3`,
    username: user,
    password,
    project_name: user,
    user_domain_name: "Default",
    project_domain_name: "Default",
  },
});
