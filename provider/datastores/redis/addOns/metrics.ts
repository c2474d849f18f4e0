import { metricsFolder, metricsUser, type MetricsSupport } from "../../../addOns/metrics/support";
import { sh } from "../../../guest/shell";
import { runWriteCommands, type RedisContext } from "../cluster/client";
import type { Options } from "../options";
import { configDirectory, port, sha256 } from "../settings/configuration";
import { aclLine, writeAclFile } from "./aclFile";

const aclFile = `${configDirectory}/metrics.users`;
const passwordFile = `${metricsFolder}/password.json`;
const server = `127.0.0.1:${port}`;

const passwordOf = ({ addOns }: RedisContext): string => sha256(addOns!.metricsKeys!.authority.key);

/** The user can read no key. CONFIG GET would show the password of replication, and SLOWLOG GET would show data. */
const rulesOf = (cluster: RedisContext): string[] => [
  ...["reset", "on", `#${sha256(passwordOf(cluster))}`, "+ping", "+info", "+cluster|info", "+cluster|nodes"],
  ...["+client|setname", "+slowlog|len", "+latency|latest", "+latency|histogram"],
];

export const metricsSupport: MetricsSupport<Options> = {
  programFolder: __dirname,
  settings: (cluster) => ({
    certificates: ["server.pem", "ca.pem"].map((file) => `${configDirectory}/${file}`),
    ...{ client: `${cluster.spec.options.vendor}-cli`, user: metricsUser, password: passwordOf(cluster) },
  }),
  exporter: {
    name: "prometheus-redis-exporter",
    port: 9121,
    flags: [
      // The connection stays on this host, and the exporter's user cannot read the cluster's CA.
      ...[`--redis.addr=rediss://${server}`, "--skip-tls-verification", "--config-command=-"],
      ...[`--redis.user=${metricsUser}`, `--redis.password-file=${passwordFile}`],
      `--tls-server-cert-file=${metricsFolder}/server.pem`,
      `--tls-server-key-file=${metricsFolder}/server.key`,
      `--tls-server-ca-cert-file=${metricsFolder}/ca.pem`,
    ],
    files(cluster) {
      // Versions look the password up under different keys.
      const passwords = [server, `${metricsUser}@${server}`].map((key) => [`rediss://${key}`, passwordOf(cluster)]);
      return {
        [passwordFile]: { text: JSON.stringify(Object.fromEntries(passwords)), mode: "600", owner: metricsUser },
      };
    },
    async createAccount(cluster, { name }) {
      const guest = await cluster.guest(name);
      await writeAclFile(cluster, guest, aclFile, aclLine(metricsUser, rulesOf(cluster)));
      await runWriteCommands(guest, cluster.authority, [["ACL", "SETUSER", metricsUser, ...rulesOf(cluster)]]);
    },
    async dropAccount({ guest: connect, authority }, { name }) {
      const guest = await connect(name);
      await guest.run(sh`rm -f ${aclFile}`);
      await runWriteCommands(guest, authority, [["ACL", "DELUSER", metricsUser]]);
    },
  },
};
