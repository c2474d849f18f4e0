import { metricsFolder, metricsUser, webConfigFile, type MetricsSupport } from "../../../addOns/metrics/support";
import { connectToMember } from "../guest";
import type { Options } from "../options";
import { certificateDirectory } from "../settings/configuration";
import { rootSqlClientCommand } from "../sql";
import { vendors } from "../vendors/vendor";
import { runStatements } from "./userLogins";

const account = `'${metricsUser}'@localhost`;
const socket = "/run/mysqld/mysqld.sock";
const optionsFile = `${metricsFolder}/my.cnf`;

/** The account logs in through the socket, without a password, and can read no table. */
const accountStatements = {
  mariadb: [`GRANT PROCESS, BINLOG MONITOR, REPLICA MONITOR ON *.* TO ${account} IDENTIFIED VIA unix_socket`],
  percona: [
    `CREATE USER IF NOT EXISTS ${account} IDENTIFIED WITH auth_socket`,
    `GRANT PROCESS, REPLICATION CLIENT ON *.* TO ${account}`,
  ],
};

export const metricsSupport: MetricsSupport<Options> = {
  programFolder: __dirname,
  settings: ({ spec }) => ({
    certificates: ["server.pem", "ca.pem"].map((file) => `${certificateDirectory}/${file}`),
    client: rootSqlClientCommand({ vendor: vendors[spec.options.vendor] }),
  }),
  exporter: {
    name: "prometheus-mysqld-exporter",
    port: 9104,
    flags: [`--web.config.file=${webConfigFile}`, `--config.my-cnf=${optionsFile}`],
    // Version 0.14 accepts an account without a password only in this form. Later versions read only the file.
    environment: [`DATA_SOURCE_NAME=${metricsUser}@unix(${socket})/`],
    files: () => ({ [optionsFile]: `[client]\nuser = ${metricsUser}\nsocket = ${socket}\n` }),
    async createAccount(cluster, { name }) {
      const guest = await connectToMember(cluster, name);
      await runStatements(guest, accountStatements[guest.vendor.name]);
    },
    dropAccount: async (cluster, { name }) =>
      void (await runStatements(await connectToMember(cluster, name), [`DROP USER IF EXISTS ${account}`])),
  },
};
