import * as pulumi from "@pulumi/pulumi";
import type { Cluster } from "../provider";

/**
 * Wraps an `apply` callback so that it returns undefined if an input value is missing. `pulumi up --target` creates
 * only the targeted resources, and the outputs of the others are undefined.
 */
export const skipIfInputUndefined =
  <From, To>(compute: (from: From) => To) =>
  (from: From): To =>
    ([from].flat() as unknown[]).includes(undefined) ? (undefined as To) : compute(from);

/** Returns the CA bundle with which clients verify members: the signing CA first, then the other trusted CAs. */
export const caBundleOf = ({ authority }: Cluster): pulumi.Output<string> =>
  pulumi.unsecret(
    authority.apply(
      skipIfInputUndefined(({ certificate, trusted = [] }) =>
        [certificate, ...trusted.map((other) => other.certificate)].join("\n"),
      ),
    ),
  );
