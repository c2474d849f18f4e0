import { pipeline, Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { errorMessage, Refused } from "../provider/errors";

const gzipSignature = "1f8b";
/** The first bytes of the other usual formats, each with the command that unpacks it. */
const otherSignatures = {
  "28b52ffd": "zstd -dc",
  fd377a585a00: "xz -dc",
  "425a68": "bzip2 -dc",
  "504b0304": "unzip -p",
};
const signatureBytes = 6;

/** The error for a compressed input that is truncated or corrupt. */
export class DamagedInput extends Error {}

/** Returns the content of an input that may be compressed with gzip. Throws if it is compressed in another format. */
export async function decompressed(input: Readable): Promise<AsyncIterable<Buffer>> {
  const chunks = input[Symbol.asyncIterator]() as AsyncIterableIterator<Buffer | string>;
  let head = Buffer.alloc(0);
  while (head.length < signatureBytes) {
    const next = await chunks.next();
    if (next.done) break;
    head = Buffer.concat([head, Buffer.from(next.value)]);
  }
  async function* whole(): AsyncGenerator<Buffer> {
    yield head;
    for await (const chunk of chunks) yield Buffer.from(chunk);
  }
  const signature = head.toString("hex", 0, signatureBytes);
  if (signature.startsWith(gzipSignature)) return gunzip(whole());
  const command = Object.entries(otherSignatures).find(([start]) => signature.startsWith(start))?.[1];
  if (command === undefined) return whole();
  throw new Refused(
    "cannot read a compressed input other than gzip",
    `the input is a ${command.split(" ")[0]!.replace("unzip", "zip")} file`,
    `unpack it first, as in \`${command} FILE | npx pulumi-openstack-datastores client MEMBER\``,
  );
}

async function* gunzip(compressed: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  try {
    // The last stream receives the error of any stream in the pipeline.
    yield* pipeline(Readable.from(compressed), createGunzip(), () => undefined);
  } catch (error) {
    throw new DamagedInput(
      `cannot unpack the gzip input: ${errorMessage(error)}. Statements before the damage may have run`,
      { cause: error },
    );
  }
}
