import { serveCassandra } from "../../../devcloud";

/** Returns the options that select a major version and its packages. */
export async function packagesOf(version: "4.1" | "5.0") {
  const { source, key } = await serveCassandra(version, console.log);
  return { version, packages: { source: `deb ${source}`, key } };
}
