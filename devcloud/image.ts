import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Progress } from "../tools/progress";
import { debianTree } from "./tree";

/** What Debian's own cloud image has and a server needs. Databases are the product's to install. */
const packages = [
  ...["systemd-sysv", "dbus", "cloud-init", "openssh-server", "sudo"],
  ...["iproute2", "iputils-ping", "netbase", "ca-certificates", "curl", "procps", "less"],
];

const place = join(__dirname, "image");

/** What guests may start from, by the names that the images have in Glance, and Debian's names for them. */
export const images: Record<string, string> = { "debian-12": "bookworm", "debian-13": "trixie" };

/** The root that guests are laid over: a Debian with cloud-init. */
export function guestImage(name: string, progress: Progress): Promise<string> {
  const files = ["customize", "90_devcloud.cfg"].map((file) => readFileSync(join(place, file), "utf8"));
  const customize = { program: join(place, "customize"), files };
  return debianTree(
    { name: "guest-image", title: `the guests' ${name}`, release: images[name]!, packages, customize },
    progress,
  );
}

/** The packages that the databases depend on. The databases themselves are still installed by the product. */
const dependencies = {
  all: ["xfsprogs", "python3", "openssl", "tzdata", "adduser"],
  cassandra: ["openjdk-17-jre-headless", "python3-cassandra"],
  percona: ["libdbd-mysql-perl", "mysql-common", "psmisc", "socat", "lsof", "rsync"],
  perconaStandIn: ["libaio1", "liburing2", "libnuma1", "libncurses6", "libsnappy1v5"],
  redis: ["libatomic1", "libjemalloc2", "liblzf1"],
  vertica: ["dialog"],
};

/** Returns the root of guests without OpenStack: Debian 12 with the databases' dependencies, and without cloud-init. */
export function preparedImage(progress: Progress): Promise<string> {
  const files = ["prepare", "customize"].map((file) => readFileSync(join(place, file), "utf8"));
  return debianTree(
    {
      name: "guest-image",
      title: "the image of guests without OpenStack",
      release: "bookworm",
      packages: [...packages.filter((name) => name !== "cloud-init"), ...Object.values(dependencies).flat()],
      customize: { program: join(place, "prepare"), files },
    },
    progress,
  );
}
