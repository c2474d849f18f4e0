import { servePackages } from "../../../devcloud";
import { percona } from "../../../provider/datastores/galera/vendors/vendor";
import { perconaRepositories, placeOf, suite as debian } from "../../percona/repository";
import { GaleraFixture } from "./fixture";

const repositories = { "8.0": "pxc-80", "8.4": "pxc-84-lts" } as const;
type Major = keyof typeof repositories;

/** Serves the stand-in's packages to guests, and returns the argument `packages`. */
export async function servePercona(version: Major): Promise<{ source: string; key: string }> {
  const { address, key } = await servePackages("percona", await perconaRepositories(console.log), console.log);
  const source = `deb ${address.replace(/^deb /, "")}/${placeOf(repositories[version])} ${debian} main`;
  return { source, key };
}

/** The cluster `orders`, with the packages that stand in for those of Percona XtraDB Cluster. */
export class PerconaFixture extends GaleraFixture {
  constructor(suite: Mocha.Suite, version: Major) {
    super(suite, percona);
    suite.beforeAll(() => this.wantVersion(version));
  }

  /** Configures the program with this major version and its package source. */
  async wantVersion(version: Major): Promise<void> {
    await this.setConfig({ vendor: "percona", version, packages: await servePercona(version) });
  }
}
