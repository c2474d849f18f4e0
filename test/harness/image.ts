import { exec } from "../../devcloud";

/** Adds a public Debian 12 image with this name to the devcloud, so that a test can rebuild servers with it. */
export async function createImage(name: string): Promise<void> {
  const format = "--disk-format raw --container-format bare --min-disk 1";
  const properties = "--property os_distro=debian --property os_version=12 --property devcloud_tree=debian-12";
  const create = `openstack --os-cloud devcloud-admin image create ${name} --public ${format} ${properties}`;
  await exec(["bash", "-c", `head -c 4096 /dev/zero | ${create}`]);
}
