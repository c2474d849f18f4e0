import { cached } from "../tools/cache";
import { installDebianPackages } from "../tools/debian";
import type { Progress } from "../tools/progress";
import { detectMirror } from "./mirror";

export interface RootfsSpec {
  /** The folder name in the cache. */
  name: string;
  /** The text of the progress lines. */
  title: string;
  packages: string[];
  /** The Debian codename, such as "bookworm". */
  release: string;
  /** A program to run on the finished tree, and the contents of its input files, which are part of the cache key. */
  customize?: { program: string; files: string[] };
}

/** The control plane's root file system: OpenStack Zed, its dependencies and the hypervisor tools, from Debian 12. */
const controlPlane: RootfsSpec = {
  name: "control-plane",
  title: "installing OpenStack's packages",
  release: "bookworm",
  packages: [
    ...["mariadb-server", "rabbitmq-server", "memcached", "supervisor"],
    ...["keystone", "glance-api", "placement-api", "uwsgi-core", "uwsgi-plugin-python3"],
    ...["nova-api", "nova-conductor", "nova-scheduler", "nova-compute", "systemd-container"],
    ...[
      "neutron-server",
      "neutron-linuxbridge-agent",
      "neutron-l3-agent",
      "iproute2",
      "iptables",
      "ebtables",
      "ipset",
      "conntrack",
      "kmod",
    ],
    ...["cinder-api", "cinder-scheduler", "cinder-volume"],
    ...["swift-proxy", "swift-account", "swift-container", "swift-object"],
    ...["python3-openstackclient", "python3-pymysql", "python3-memcache", "curl"],
    ...["apt-cacher-ng", "dnsmasq-base", "openssh-client", "procps"],
  ],
};

export const buildControlPlaneRootfs = (progress: Progress): Promise<string> =>
  buildDebianRootfs(controlPlane, progress);

/**
 * Returns a cached Debian root file system, built once with mmdebstrap. No service has run in it, and it is never
 * modified.
 */
export async function buildDebianRootfs(
  { name, title, packages, release, customize }: RootfsSpec,
  progress: Progress,
): Promise<string> {
  await installDebianPackages(["mmdebstrap"], progress);
  const { sources: hostSources, fetching } = await detectMirror();
  const sources = hostSources.map((line) => line.replaceAll("bookworm", release));
  const options = [
    ...["--mode=root", "--variant=minbase", `--include=${packages.join(",")}`],
    ...['APT::Install-Recommends "false"', 'Acquire::Languages "none"', ...fetching].map((line) => `--aptopt=${line}`),
    ...[
      "force-unsafe-io",
      "path-exclude=/usr/share/doc/*",
      "path-exclude=/usr/share/man/*",
      "path-exclude=/usr/share/locale/*",
    ].map((line) => `--dpkgopt=${line}`),
    // Man pages are excluded, but Debian's Java package fails to install without this folder.
    '--essential-hook=mkdir -p "$1/usr/share/man/man1"',
    ...(customize ? [`--customize-hook=${customize.program} "$1"`] : []),
  ];
  return cached(
    {
      name,
      title,
      from: { release, packages, sources, fetching, files: customize?.files },
      async build(folder, run) {
        await run("unshare", [
          "--mount",
          "--pid",
          "--fork",
          "--kill-child",
          "mmdebstrap",
          ...options,
          release,
          folder,
          ...sources,
        ]);
      },
    },
    progress,
  );
}
