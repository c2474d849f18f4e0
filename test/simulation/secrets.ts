import { createDecipheriv } from "node:crypto";

// Pulumi derives a key from a passphrase in half a second, for every command. So simulated stacks use the Vault
// secrets provider, with a mock that always returns the same key.

const key = Buffer.alloc(32, "protects nothing");
const ciphertext = "vault:v1:simulated";

export const stackSettings = `secretsprovider: hashivault://simulation
encryptedkey: ${Buffer.from(ciphertext).toString("base64")}
`;

/** The mock's answer to every request. */
export const vaultAnswer = { data: { plaintext: key.toString("base64"), ciphertext } };

/** Decrypts a secret in a state file. */
export function decrypt(secret: string): string {
  const [, nonce, data] = secret.split(":").map((part) => Buffer.from(part, "base64")) as [Buffer, Buffer, Buffer];
  const decipher = createDecipheriv("aes-256-gcm", key, nonce).setAuthTag(data.subarray(-16));
  return Buffer.concat([decipher.update(data.subarray(0, -16)), decipher.final()]).toString();
}
