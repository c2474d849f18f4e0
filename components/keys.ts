import * as pulumi from "@pulumi/pulumi";
import * as sshpk from "sshpk";

const passphraseRemedy =
  "remove the passphrase from a copy of the key with `ssh-keygen -p -N '' -f COPY`, and pass the copy";

/** Returns the public key of a cluster's private key as a non-secret output, in OpenSSH form. */
export const publicKeyOf = (cluster: string, privateKey: pulumi.Input<string>): pulumi.Output<string> =>
  pulumi.unsecret(pulumi.output(privateKey).apply((key) => derivePublicKey(cluster, key)));

/** Derives the public key from a private key. Throws a user-facing error if the private key cannot be parsed. */
export function derivePublicKey(cluster: string, key: string): string {
  try {
    return sshpk.parsePrivateKey(key).toPublic().toString("ssh");
  } catch (error) {
    // Omit the parser's message, because it may quote the key.
    const wayForward =
      error instanceof sshpk.KeyEncryptedError
        ? passphraseRemedy
        : `pass the full contents of the private key file, not its path or the public key. If the key has a passphrase, ${passphraseRemedy}`;
    throw new pulumi.RunError(
      `${cluster}: access.privateKey must be an unencrypted private key in OpenSSH or PEM form: ${wayForward}`,
    );
  }
}
