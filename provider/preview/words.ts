import type { dynamic } from "@pulumi/pulumi";
import type { Document, Raw } from "../document/changes";
import { differing, isUnknown } from "../document/unknowns";
import { byName } from "../datastores";

/**
 * The argument that a person gave for a property of the document. A component hands over `options`, which are no
 * argument, and each datastore has its own word for its password.
 */
export function argument({ datastore }: Raw, property: string): string {
  if (property === "rootPassword") return byName(datastore as string).options.passwordArgument;
  if (property === "options.racks") return "availabilityZones";
  return property === "resource" ? "name" : property.replace(/^options\./, "");
}

/** The arguments behind these properties that differ. */
export const argumentsOf = (olds: Pick<Document, "options">, news: Raw, keys: string[]): string[] =>
  keys.flatMap((key) =>
    key === "options" && !isUnknown(news.options) ? differing(olds.options, news.options) : [argument(news, key)],
  );

/** Failures that name arguments in place of properties. */
export const byArgument = (document: Raw, wrong: dynamic.CheckFailure[]): dynamic.CheckFailure[] =>
  wrong.map((each) => ({ ...each, property: argument(document, each.property) }));

/** Prints lines of a preview, with the cluster's name in front. */
export const print = ({ owner }: Pick<Document, "owner">, lines: string[]): void => {
  for (const line of lines) console.log(`[${owner.cluster}] ${line}`);
};
