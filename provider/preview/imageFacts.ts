import { createLazyNovaClient } from "../cloud/access";
import { ImageLookupError, isImageId } from "../cloud/images";
import type { NovaClient } from "../cloud/nova";
import { missingCredentialsAdvice } from "../cloud/serverUpdater";
import type { RawProperties } from "../document/changes";
import type { Inputs, Outputs } from "../document/inputs";
import { requestedImageOf } from "../document/servers";
import { hasUnknown } from "../document/unknowns";
import type { CloudFacts, PreviousStackState } from "../index";

/** The inputs of the Requirements resource that concern the image. */
interface ImageRequest {
  servers: RawProperties;
  document: RawProperties;
  facts: CloudFacts;
  before?: PreviousStackState;
}

/**
 * Returns the cloud's facts, with two additions that the OpenStack plugin cannot provide:
 * - the details of an image that is given by ID;
 * - the image that the servers have, if the requested name no longer identifies one.
 */
export async function completeImageFacts(
  { servers, document, facts, before }: ImageRequest,
  region?: string,
): Promise<CloudFacts> {
  const image = requestedImageOf(servers);
  if (image === undefined || hasUnknown([facts, document.cloud, document.login])) return facts;
  const cloud = createLazyNovaClient(document as Inputs);
  const connect = () => cloud(region).catch(() => undefined);
  const found = isImageId(image) ? await readImage(image, facts.images[image], await connect()) : facts.images[image];
  const completed = { ...facts, images: { ...facts.images, [image]: found } };
  if (typeof found !== "string" || !before?.cluster) return completed;
  const nova = await connect();
  return { ...completed, imageInUse: nova && (await findImageInUse(before, nova, region).catch(() => undefined)) };
}

type ImageFact = CloudFacts["images"][string];

/** Asks Glance for an image. Returns `listed`, the result of the plugin's lookup, if Glance cannot be asked. */
async function readImage(id: string, listed: ImageFact, nova: NovaClient | undefined): Promise<ImageFact> {
  if (nova) return nova.image(id).catch((error) => (error instanceof ImageLookupError ? "none" : listed));
  return typeof listed === "object" && "unasked" in listed
    ? { unasked: `${listed.unasked}. If it is a hidden or community image, ${missingCredentialsAdvice}` }
    : listed;
}

/** Returns the image of the first member that still has its server. */
async function findImageInUse(
  { cluster, servers }: PreviousStackState,
  nova: NovaClient,
  region?: string,
): Promise<CloudFacts["imageInUse"]> {
  const member = (cluster as Outputs).known.find((each) => each.server in servers && each.region === region);
  const id = member && (await nova.server(member.server)).image;
  if (id === undefined) return undefined;
  return { member: member!.name, id, isAvailable: (await readImage(id, undefined, nova)) !== "none" };
}
