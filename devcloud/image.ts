import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Progress } from "../tools/progress";
import { buildDebianRootfs } from "./rootfs";

/** The packages of Debian's cloud image that a server needs. The provider installs the databases itself. */
const packages = [
  ...["systemd-sysv", "dbus", "cloud-init", "openssh-server", "sudo"],
  ...["iproute2", "iputils-ping", "netbase", "ca-certificates", "curl", "procps", "less"],
];

const imageFolder = join(__dirname, "image");

/** The guest images: each Glance image name, mapped to its Debian codename. */
export const images: Record<string, string> = { "debian-12": "bookworm", "debian-13": "trixie" };

/** Returns the read-only base layer of the guests' root file systems: Debian with cloud-init. */
export function guestImage(name: string, progress: Progress): Promise<string> {
  const files = ["customize", "90_devcloud.cfg"].map((file) => readFileSync(join(imageFolder, file), "utf8"));
  const customize = { program: join(imageFolder, "customize"), files };
  return buildDebianRootfs(
    { name: "guest-image", title: `building the ${name} guest image`, release: images[name]!, packages, customize },
    progress,
  );
}

/** The packages that the databases depend on. The provider still installs the databases themselves. */
const dependencies = {
  all: ["xfsprogs", "python3", "openssl", "tzdata", "adduser"],
  cassandra: ["openjdk-17-jre-headless", "python3-cassandra"],
  percona: ["libdbd-mysql-perl", "mysql-common", "psmisc", "socat", "lsof", "rsync"],
  perconaStandIn: ["libaio1", "liburing2", "libnuma1", "libncurses6", "libsnappy1v5"],
  redis: ["libatomic1", "libjemalloc2", "liblzf1"],
  vertica: ["dialog", "locales"],
};

/**
 * Returns an image for guests that run without OpenStack. It has no cloud-init, and that of Debian 12 has the databases'
 * dependencies.
 */
export function preparedImage(progress: Progress, name = "debian-12"): Promise<string> {
  const extra = name === "debian-12" ? Object.values(dependencies).flat() : dependencies.all;
  const files = ["prepare", "customize"].map((file) => readFileSync(join(imageFolder, file), "utf8"));
  return buildDebianRootfs(
    {
      name: "guest-image",
      title: "building the image for guests without OpenStack",
      release: images[name]!,
      packages: [...packages.filter((each) => each !== "cloud-init"), ...extra],
      customize: { program: join(imageFolder, "prepare"), files },
    },
    progress,
  );
}
