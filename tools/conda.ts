import type { RunCommand } from "./cache";
import { findMissingPrograms } from "./repository";

/**
 * Unpacks conda-forge packages (such as `mongodb=8.0.23`) and their dependencies into a folder. The programs are meant
 * to run on other machines, where they expect their files in `/usr/lib/conda`.
 */
export async function unpackCondaPackages(packages: string[], folder: string, run: RunCommand): Promise<void> {
  if ((await findMissingPrograms(["micromamba"], run)).length > 0)
    throw new Error(
      `Cannot download ${packages.join(" and ")} from conda-forge, because micromamba is not on the PATH. ` +
        `Install it as described at https://mamba.readthedocs.io.`,
    );
  // A separate root prefix keeps the downloads out of the user's own micromamba folder.
  const root = `${folder}.fetched`;
  const prefixOptions = ["--root-prefix", root, "--prefix", folder, "--relocate-prefix", "/usr/lib/conda"];
  const channelOptions = ["--override-channels", "--channel", "conda-forge"];
  await run("micromamba", ["create", "--yes", "--quiet", ...prefixOptions, ...channelOptions, ...packages]);
  await run("rm", ["--recursive", root]);
}
