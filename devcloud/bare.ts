import { randomUUID } from "node:crypto";
import { cpSync, mkdirSync, truncateSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import execa from "execa";
import { type Container, exec, containerPathOnHost, runShell } from "./container";
import { startDaemon } from "./supervisor";

const state = "/var/lib/devcloud";
const hypervisor = "/opt/devcloud/hypervisor";
const bridge = "guests";

/** The name under which the guest image must be mounted in the container. */
export const bareImage = "prepared";

export interface GuestSpec {
  name: string;
  /** The public SSH key of root. */
  publicKey: string;
  /** The size of the data volume in GiB, or 0 for none. */
  volumeSize: number;
}

/** A running guest. `server` and `volume` are ids, and `volume` is empty if it has none. */
export interface BareGuest {
  name: string;
  address: string;
  server: string;
  volume: string;
}

/** Runs guests on the devcloud's hypervisor without OpenStack. They have systemd, SSH and volumes, and no firewall. */
export class BareGuests {
  /** The names of all guests booted so far. A name keeps its address, as it would with a Neutron port. */
  private readonly names: string[] = [];

  private constructor(
    private readonly container: Container,
    private readonly folder: string,
  ) {}

  /** Starts the network, the resolver and the package cache in the container of the devcloud in `folder`. */
  static async start(container: Container, folder: string): Promise<BareGuests> {
    mkdirSync(join(folder, "state/volumes"));
    writeFileSync(join(folder, "state/gateways"), `private ${bridge} ${container.place.gateway}/24\n`);
    await runShell(container, "bash /opt/devcloud/container/gateway.sh");
    await Promise.all(["dns", "package-cache"].map((daemon) => startDaemon(container, daemon)));
    return new BareGuests(container, folder);
  }

  /** Boots a new guest with an empty volume. Returns before SSH answers. */
  async boot(spec: GuestSpec): Promise<BareGuest> {
    const { name, volumeSize } = spec;
    if (!this.names.includes(name)) this.names.push(name);
    const number = 10 + this.names.indexOf(name);
    const address = this.container.place.gateway.replace(/\d+$/, String(number));
    const [server, volume] = [randomUUID(), volumeSize > 0 ? randomUUID() : ""];
    const guestFolder = join(this.folder, "state/guests", server);
    mkdirSync(join(guestFolder, "config-drive"), { recursive: true });
    await this.writeRootDisk(join(guestFolder, "upper"), spec, address);
    if (volume) {
      const file = join(this.folder, "state/volumes", volume);
      writeFileSync(file, "");
      truncateSync(file, volumeSize * 2 ** 30);
    }
    const machine = {
      tree: `${state}/images/${bareImage}`,
      root_device: null,
      disk_bus: "virtio",
      hindrance: "",
      memory_mb: 2048,
      cpus: 2,
      nics: [{ tap: `tap${server.slice(0, 8)}`, mac: `fa:16:3e:00:00:${number}`, mtu: 1500, bridge }],
      disks: volume ? [{ device: "vdb", volume, file: `${state}/volumes/${volume}` }] : [],
    };
    writeFileSync(join(guestFolder, "machine.json"), JSON.stringify(machine));
    writeFileSync(containerPathOnHost(this.container, `/run/names/${name}`), `${address} ${name}\n`);
    await exec(this.container, ["unshare", "--mount", `${hypervisor}/machine`, `${state}/guests/${server}`]);
    return { name, address, server, volume };
  }

  /** Kills a guest permanently. Its files are removed with the devcloud. */
  async kill({ server }: BareGuest): Promise<void> {
    await exec(this.container, ["python3", `${hypervisor}/monitor.py`, "cut", `${state}/guests/${server}`]);
  }

  /** Writes the files that cloud-init would write. */
  private async writeRootDisk(root: string, { name, publicKey }: GuestSpec, address: string): Promise<void> {
    const network = `Address=${address}/24\nGateway=${this.container.place.gateway}`;
    const files = {
      "/etc/hostname": `${name}\n`,
      "/etc/hosts": `127.0.0.1 localhost\n127.0.1.1 ${name}.devcloud.internal ${name}\n`,
      "/etc/systemd/network/10-ens3.network": `[Match]\nName=ens3\n[Network]\n${network}\n`,
      "/root/.ssh/authorized_keys": `${publicKey}\n`,
    };
    cpSync(join(this.folder, "etc/guest"), root, { recursive: true });
    for (const [path, content] of Object.entries(files)) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), content);
    }
    await execa("chmod", ["--recursive", "u=rwX,go=rX", root]);
    mkdirSync(join(root, "etc/ssh"), { mode: 0o755 });
    const hostKey = join(root.replace(join(this.folder, "state"), state), "etc/ssh/ssh_host_ed25519_key");
    await exec(this.container, ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", hostKey]);
  }
}
