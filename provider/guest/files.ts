import type { Guest } from "./guest";
import { sh } from "./shell";

/** A file's content, or its content and permissions. By default root owns it and all users may read it. */
export type FileSpec = string | { text: string; mode: string; owner?: string };

export const textOf = (file: FileSpec): string => (typeof file === "string" ? file : file.text);

const writeFilesScript = `import json, os, shutil, sys, tempfile
for path, file in json.load(sys.stdin).items():
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with tempfile.NamedTemporaryFile("wb", dir=os.path.dirname(path), prefix=".datastores") as new:
        new.write(file["text"].encode())
        new.flush()
        shutil.chown(new.name, *file.get("owner", "root").split(":"))
        os.chmod(new.name, int(file["mode"], 8))
        os.fsync(new.fileno())
        os.link(new.name, new.name + "-new")
        os.replace(new.name + "-new", path)`;

/** Replaces files atomically, and creates their folders. One command writes all, because each costs a round trip. */
export function writeFiles(guest: Guest, files: Record<string, FileSpec>): Promise<string> {
  const specs = Object.entries(files).map(([path, file]) => [
    path,
    typeof file === "string" ? { text: file, mode: "644" } : file,
  ]);
  return guest.run(
    sh`umask 022; python3 -c ${writeFilesScript}; sync -f /etc`,
    JSON.stringify(Object.fromEntries(specs)),
  );
}
