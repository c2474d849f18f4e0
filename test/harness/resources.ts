import { equal } from "node:assert/strict";
import { Cloud, until } from "../devcloud/cloud";

/** The service and path of each kind. The `openstack` command would take seconds of CPU for each request. */
const collections = {
  servers: ["compute", "/servers"],
  volumes: ["block-storage", "/volumes"],
  ports: ["network", "/ports"],
  keypairs: ["compute", "/os-keypairs"],
  server_groups: ["compute", "/os-server-groups"],
} as const;

export type ResourceKind = keyof typeof collections;
export const kinds = Object.keys(collections) as ResourceKind[];

interface Resource {
  id: string;
  name: string;
  keypair?: Resource;
}

/** Lists the resources of one kind in the devcloud's project. */
export async function resourcesOf(kind: ResourceKind): Promise<Resource[]> {
  const [service, path] = collections[kind];
  const answer = await (await Cloud.connect("devcloud")).get<Record<string, Resource[]>>(service, path);
  return answer[kind]!.map((each) => each.keypair ?? each);
}

/** Deletes resources by name, and waits until they are gone. */
export async function deleteResources(kind: ResourceKind, names: string[]): Promise<void> {
  const [service, path] = collections[kind];
  const remaining = async () => (await resourcesOf(kind)).filter(({ name }) => names.includes(name));
  const [cloud, found] = [await Cloud.connect("devcloud"), await remaining()];
  equal(found.length, names.length, `the number of ${kind} named ${names.join(" or ")}`);
  for (const { id } of found) await cloud.delete(service, `${path}/${id}`);
  await until(`${kind} to be deleted`, async () => (await remaining()).length === 0, 180);
}
