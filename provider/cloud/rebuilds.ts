import type { Outputs } from "../document/inputs";
import { imageOf, unknownFlavorOrImage } from "../document/servers";
import type { Member } from "../planning/spec";
import { recordedServerSpecs, missingCredentialsRemedy } from "./serverUpdater";
import { UnknownImage, type Cloud } from "./nova";

/** The part of the stored state that records the images of a cluster's servers. */
export type RecordedImages = Pick<Outputs, "known" | "servers" | "images">;

/** Information that is available only during `pulumi up`. */
export interface UpdateContext {
  /** The state as Pulumi stored it, before the journal marked any image as unsettled. */
  stored: RecordedImages;
  /** The image that the program requests. */
  wanted?: string;
}

/**
 * Returns the host keys to accept from a server that no longer presents its pinned key, or undefined if there is no
 * evidence that it was rebuilt. This is needed because an interrupted run cannot store the key of a server that it
 * rebuilt.
 *
 * If `change` is given, the result can be empty. That means that the console shows no keys and the first key is to be
 * trusted, as after an uninterrupted rebuild.
 */
export async function hostKeysAfterRebuild(
  member: Member,
  state: RecordedImages,
  nova: Cloud | undefined,
  change?: UpdateContext,
): Promise<string[] | undefined> {
  const recorded = recordedServerSpecs([member], state).images[member.name];
  if (recorded === undefined) return undefined;
  if (!nova) throw new Error(`To accept the key from the server's console, ${missingCredentialsRemedy}`);
  const { image } = await nova.server(member.server);
  // A server that boots from a volume is never rebuilt.
  if (image === undefined) return undefined;
  const hasImage = (name: string | undefined) => imageHasId(nova, image, name);
  if (recorded !== unknownFlavorOrImage && (await hasImage(recorded))) return undefined;
  const keys = (await nova.hostKeys(member.server)) ?? [];
  if (keys.length > 0) return keys;
  if (!change) throw new Error("The server's console shows no host keys. Run `pulumi up`, which finishes the rebuild");
  return (await imageProvesRebuild(member, recorded, change, hasImage)) ? [] : undefined;
}

/** Checks whether the server's image alone proves that a run rebuilt it. `hasImage` tests that image against a name. */
async function imageProvesRebuild(
  member: Member,
  recorded: string,
  { stored, wanted }: UpdateContext,
  hasImage: (name: string | undefined) => Promise<boolean>,
): Promise<boolean> {
  const storedImage = recordedServerSpecs([member], stored).images[member.name];
  // A run that failed during a rebuild has stored the image that it requested.
  if (storedImage === unknownFlavorOrImage) return (await hasImage(imageOf(stored.servers))) || hasImage(wanted);
  // A killed run has stored nothing, so any change of image is attributed to it.
  return recorded === unknownFlavorOrImage ? !(await hasImage(storedImage)) : hasImage(wanted);
}

/** Checks whether the image with this name has this ID. A server's previous image may have been deleted since. */
async function imageHasId(nova: Cloud, id: string, name: string | undefined): Promise<boolean> {
  try {
    return name !== undefined && (await nova.imageId(name)) === id;
  } catch (error) {
    if (error instanceof UnknownImage) return false;
    throw error;
  }
}
