import execa from "execa";
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Repository } from "../tools/repository";

/** A virtual host of the package cache, and the subfolder of the devcloud's state that it serves. */
export const packageServer = { host: "packages.devcloud.internal", folder: "served" };

/** Apt repositories that guests can reach. */
export interface ServedRepository {
  /** The base URL. Append a repository's relative path to it. */
  address: string;
  /** The public signing key, ASCII-armoured. apt requires the name of such a key file to end in `.asc`. */
  key: string;
}

/** Copies the folder to the location that only this devcloud's package cache serves. */
export async function publishRepository(
  state: string,
  name: string,
  { folder, key }: Pick<Repository, "folder" | "key">,
): Promise<ServedRepository> {
  const destination = join(state, packageServer.folder, name);
  if (!existsSync(destination) || readReleaseFiles(destination) !== readReleaseFiles(folder)) {
    mkdirSync(join(state, packageServer.folder), { recursive: true });
    const partial = `${destination}.partial`;
    rmSync(partial, { recursive: true, force: true });
    await execa("cp", ["--archive", "--reflink=auto", folder, partial]);
    rmSync(destination, { recursive: true, force: true });
    renameSync(partial, destination);
  }
  return { address: `http://${packageServer.host}/${name}`, key };
}

/** Returns the concatenated InRelease files of all repositories in a folder. */
function readReleaseFiles(folder: string): string {
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith("InRelease"));
  return files
    .sort()
    .map((file) => readFileSync(join(folder, file), "utf8"))
    .join("\n");
}
