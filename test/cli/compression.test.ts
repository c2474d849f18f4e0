import { equal, rejects } from "node:assert/strict";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { decompressed } from "../../cli/compression";

const read = async (...chunks: Buffer[]) => text(await decompressed(Readable.from(chunks)));
const statements = "INSERT INTO notes VALUES ('🙂');\n".repeat(5000);

describe("the input of `client`", () => {
  it("is passed on unchanged if it is text, however short", async () => {
    for (const input of ["", "x", statements]) equal(await read(Buffer.from(input)), input);
  });

  it("is unpacked if it is compressed with gzip, even if the signature arrives in pieces", async () => {
    const packed = gzipSync(statements);
    equal(await read(packed.subarray(0, 1), packed.subarray(1, 3), packed.subarray(3)), statements);
  });

  it("fails if the gzip file is truncated", () =>
    rejects(read(gzipSync(statements).subarray(0, -20)), /cannot unpack the gzip input: unexpected end of file/));

  it("is refused, with the command that unpacks it, if it is compressed in another format", () =>
    rejects(read(Buffer.from("28b52ffd0458", "hex")), /the input is a zstd file.*`zstd -dc FILE \| npx/));
});
