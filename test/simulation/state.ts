import { createHash } from "node:crypto";
import { decrypt } from "./secrets";

export interface StoredResource {
  urn: string;
  type: string;
  id?: string;
  outputs?: Record<string, unknown>;
}

interface Deployment {
  resources?: StoredResource[];
  pending_operations?: unknown[];
}

/** Parses a state file, and decrypts its secrets. */
function deploymentOf(checkpoint: string): Deployment {
  const reveal = (_: string, value: { ciphertext?: unknown } | null): unknown =>
    typeof value?.ciphertext === "string" ? JSON.parse(decrypt(value.ciphertext)) : value;
  return (JSON.parse(checkpoint, reveal) as { checkpoint: { latest?: Deployment } }).checkpoint.latest ?? {};
}

export const resourcesIn = (checkpoint: string): StoredResource[] => deploymentOf(checkpoint).resources ?? [];

/** A hash that is the same for states that differ only in timestamps, source positions and order. */
export function fingerprintOf(checkpoint: string): string {
  const { resources = [], pending_operations: pending } = deploymentOf(checkpoint);
  const incidental = ["created", "modified", "sourcePosition", "stackTrace"];
  const relevant = (key: string, value: unknown): unknown => {
    if (incidental.includes(key)) return undefined;
    return key === "dependencies" ? (value as string[]).toSorted() : value;
  };
  const texts = [...resources, pending].map((resource) => JSON.stringify(resource, relevant));
  return createHash("sha256").update(texts.sort().join()).digest("hex");
}
