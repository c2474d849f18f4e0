import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import type { CloudFacts } from "../provider";
import type { ClusterArgs } from "./arguments";
import {
  foundObject,
  ignoreFailure,
  isUuid,
  lookUpEach,
  resolveInputIfKnown,
  resolveKnownStrings,
  unknownValue,
  type CachedLookup,
} from "./lookup";

const { compute, images } = openstack;

/** The default size of a root volume in GiB. It holds the system, the database's packages and the logs. */
const defaultRootVolumeSize = 20;

type BootFacts = Pick<CloudFacts, "flavors" | "images" | "rootVolumeSize">;

/** Looks up the image and all flavors. The previous flavors are included, so that a resize can be compared with them. */
export async function lookUpFlavorsAndImage(
  args: ClusterArgs,
  previousFlavors: Promise<string[]>,
  lookup: CachedLookup,
): Promise<BootFacts> {
  const overrides = Object.values(args.memberOverrides ?? {}).map(({ flavor }) => flavor);
  const lookUpFlavors = async (names: Promise<string[]>) =>
    lookUpEach(await names, (name) => lookUpFlavor(name, lookup));
  const [desired, previous, found, size] = await Promise.all([
    lookUpFlavors(resolveKnownStrings([args.flavor, ...overrides])),
    lookUpFlavors(previousFlavors),
    resolveKnownStrings([args.image]).then((names) => lookUpEach(names, (name) => lookUpImage(name, lookup))),
    resolveInputIfKnown(args.rootVolume?.size),
  ]);
  const { minDisk = 0 } = foundObject(Object.values(found)[0]) ?? {};
  return {
    flavors: { ...previous, ...desired },
    images: found,
    rootVolumeSize: size ?? Math.max(defaultRootVolumeSize, minDisk),
  };
}

/** Looks up a flavor by name, and then by id. Any string can be a flavor's id. */
async function lookUpFlavor(name: string, lookup: CachedLookup): Promise<CloudFacts["flavors"][string]> {
  const find = (query: openstack.compute.GetFlavorArgs) =>
    ignoreFailure(
      lookup(`flavor ${JSON.stringify(query)}`, async (options, region) => {
        const flavor: Partial<openstack.compute.GetFlavorResult> = await compute.getFlavor(
          { ...query, region },
          options,
        );
        const { ram, vcpus = 0, disk = 0 } = flavor;
        // In a preview, the result is empty while the OpenStack provider's own configuration is unknown.
        return ram === undefined ? undefined : { ram, vcpus, disk, id: query.flavorId };
      }),
    );
  const byName = await find({ name });
  return byName === "none" ? ((await find({ flavorId: name })) ?? "none") : byName;
}

/** Looks up an image by id or by name. A hidden image is used only if no listed image has the name. */
async function lookUpImage(name: string, lookup: CachedLookup): Promise<CloudFacts["images"][string]> {
  if (isUuid(name)) return lookUpImageId(name, lookup);
  const find = (query: openstack.images.GetImageArgs) =>
    ignoreFailure(
      lookup(`image ${JSON.stringify(query)}`, async (options, region) => {
        const { id, minRamMb, minDiskGb } = await images.getImage({ ...query, region }, options);
        return { id, minRam: minRamMb, minDisk: minDiskGb };
      }),
    );
  const listed = await find({ name });
  return listed === "none" ? ((await find({ name, hidden: true })) ?? "none") : listed;
}

/** The OpenStack plugin cannot read an image by id, so this only checks the list. The provider then asks Glance. */
async function lookUpImageId(id: string, lookup: CachedLookup): Promise<CloudFacts["images"][string]> {
  const listed = foundObject(await lookup("image ids", (options, region) => images.getImageIds({ region }, options)));
  if (listed?.ids === undefined) return undefined;
  return listed.ids.includes(id) ? { id, minRam: 0, minDisk: 0 } : { unasked: "it is not in the project's image list" };
}

/** The properties of a server that select its flavor, its image and its root disk. */
type BootProperties = Pick<
  openstack.compute.InstanceArgs,
  "flavorName" | "flavorId" | "imageName" | "imageId" | "blockDevices"
>;

/** Returns the flavor, image and root disk with which a member's server is created. */
export function bootPropertiesOf(member: string, args: ClusterArgs, facts: Promise<CloudFacts>): BootProperties {
  const resolved = resolveBootProperties(member, args, facts);
  const keys = ["flavorName", "flavorId", "imageName", "imageId", "blockDevices"] as const;
  return Object.fromEntries(keys.map((key) => [key, pulumi.output(resolved.then((properties) => properties[key]))]));
}

async function resolveBootProperties(
  member: string,
  { flavor: commonFlavor, memberOverrides, image: requestedImage, rootVolume }: ClusterArgs,
  pendingFacts: Promise<CloudFacts>,
): Promise<BootProperties> {
  const [flavor = unknownValue, image = unknownValue, volumeType, facts] = await Promise.all([
    resolveInputIfKnown(memberOverrides?.[member]?.flavor ?? commonFlavor),
    resolveInputIfKnown(requestedImage),
    resolveInputIfKnown(rootVolume?.type),
    pendingFacts,
  ]);
  const { id: flavorId, disk } = foundObject(facts.flavors[flavor]) ?? {};
  const flavorProperty = flavorId === undefined ? { flavorName: flavor } : { flavorId };
  const imageProperties = imagePropertiesOf(image, facts);
  if (rootVolume === undefined && disk !== 0) return { ...flavorProperty, ...imageProperties };
  const source = { sourceType: "image", uuid: imageProperties.imageId ?? image };
  const destination = { destinationType: "volume", volumeSize: facts.rootVolumeSize, volumeType };
  return { ...flavorProperty, blockDevices: [{ ...source, ...destination, bootIndex: 0, deleteOnTermination: true }] };
}

/** Passes the id beside the name, because the plugin's own search misses hidden images and includes deactivated ones. */
const imagePropertiesOf = (image: string, facts: CloudFacts): { imageId?: string; imageName?: string } =>
  isUuid(image) ? { imageId: image } : { imageName: image, imageId: foundObject(facts.images[image])?.id };
