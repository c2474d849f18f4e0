import type { Outputs } from "../document/inputs";
import { requestedImageOf, unknownFlavorOrImageMarker } from "../document/servers";
import type { Member } from "../planning/spec";
import { storedFlavorsAndImages, missingCredentialsAdvice } from "./serverUpdater";
import { ImageLookupError } from "./images";
import type { NovaClient } from "./nova";

/** The part of the stored state that records the images of a cluster's servers. */
export type StoredServerImages = Pick<Outputs, "known" | "servers" | "images">;

/** The stored images of a cluster's servers, and the requested image. Only `pulumi up` provides both. */
export interface ImageChange {
  /**
   * The images exactly as Pulumi stored them. Images that an interrupted run may have changed are not yet marked as
   * unknown here.
   */
  stored: StoredServerImages;
  /** Returns the image that the program requests for a member. */
  wanted?: (member: string) => string | undefined;
}

/**
 * Returns the SSH host keys to accept from a server that presents an unexpected key. An interrupted run may have
 * rebuilt the server without storing its new key.
 *
 * The result is one of:
 * - undefined, if nothing shows that the server was rebuilt.
 * - The keys from the server's console log, if it has any.
 * - An empty list, which means "trust the first key presented". An uninterrupted rebuild does the same if the console
 *   log has no keys. This result needs `change`, so only `pulumi up` can get it.
 */
export async function hostKeysAfterRebuild(
  member: Member,
  state: StoredServerImages,
  nova: NovaClient | undefined,
  change?: ImageChange,
): Promise<string[] | undefined> {
  const recorded = storedFlavorsAndImages([member], state).images[member.name];
  if (recorded === undefined) return undefined;
  if (!nova)
    throw new Error(`To verify a new SSH host key against the server's console log, ${missingCredentialsAdvice}`);
  const { image } = await nova.server(member.server);
  if (image === undefined) return undefined;
  const hasImage = (name: string | undefined) => imageHasId(nova, image, name);
  if (recorded !== unknownFlavorOrImageMarker && (await hasImage(recorded))) return undefined;
  const keys = (await nova.hostKeys(member.server)) ?? [];
  if (keys.length > 0) return keys;
  if (!change)
    throw new Error("The server's console shows no host keys. Run `pulumi up` to finish rebuilding the server");
  return (await imageProvesRebuild(member, recorded, change, hasImage)) ? [] : undefined;
}

/**
 * Checks whether a server's current image proves that an earlier run rebuilt the server. `hasImage` tells whether the
 * server currently has the named image.
 */
async function imageProvesRebuild(
  member: Member,
  recorded: string,
  { stored, wanted: desiredImageOf }: ImageChange,
  hasImage: (name: string | undefined) => Promise<boolean>,
): Promise<boolean> {
  const wanted = desiredImageOf?.(member.name);
  const storedImage = storedFlavorsAndImages([member], stored).images[member.name];
  // A run that failed during a rebuild has stored the image that it requested.
  if (storedImage === unknownFlavorOrImageMarker)
    return (await hasImage(requestedImageOf(stored.servers, member.name))) || hasImage(wanted);
  // A killed run has stored nothing, so any change of image is attributed to it.
  return recorded === unknownFlavorOrImageMarker ? !(await hasImage(storedImage)) : hasImage(wanted);
}

/** Checks whether the named image has this ID. Returns false if the image has been deleted or the name is ambiguous. */
async function imageHasId(nova: NovaClient, id: string, name: string | undefined): Promise<boolean> {
  try {
    return name !== undefined && (await nova.image(name)).id === id;
  } catch (error) {
    if (error instanceof ImageLookupError) return false;
    throw error;
  }
}
