import { dirname } from "node:path/posix";
import type { CertificateAuthority } from "../../../document/inputs";
import { trustBundleOf } from "../../../security/bundle";
import { errorMessage } from "../../../errors";
import { markCertificatesLoaded, waitUntilCertificateIsServed, writeCertificates } from "../../../guest/certificates";
import { installStartGuard } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { excludeFromUnattendedUpgrades, excludeFromNeedrestart } from "../../../guest/packages";
import { sh } from "../../../guest/shell";
import { installDatabasePackages } from "../../../member/prepare";
import {
  previousPathOf,
  readNewestVersion,
  stagedPathOf,
  writeConfigurationFile,
} from "../../../member/stagedSettings";
import { configureTuning } from "../../../member/tuning/service";
import type { UpgradablePackages } from "../../../member/upgrade";
import type { Step } from "../../../planning/step";
import type { Member } from "../../../planning/spec";
import { runWriteCommands, queryServer, type Command, type RedisContext, type ServerView } from "../cluster/client";
import {
  clusterBusPort,
  defaultUserAclLine,
  acceptedAclLines,
  defaultUserAclRules,
  dataDirectory,
  dataFileOrDirectory,
  dataPath,
  packageNamePrefixes,
  configDirectory,
  configHeaderLineCount,
  adminAndReplicaUsersPerCa,
  canApplySettingsLive,
  configFile,
  renderConfigFile,
  requiredPackages,
  aptPreferencesFile,
  aptPreferences,
  port,
  runningSettingsFile,
  updatedRunningSettings,
  sha256,
  aclUsers,
  vendorPackagesAndUser,
  replaceDefaultUserAclLine,
} from "../settings/configuration";
import { crashHookPath, crashHookScript } from "../persistence/crashHook";
import { queryServerAfterLoading } from "../cluster/polling";
import { replicationLimitsForMemory, startupConfigFile, writeStartupConfigScript } from "../settings/limits";
import { applyLiveSettings } from "../settings/live";
import { tuningProfile } from "../settings/tuning";
import { lowMemoryWarning } from "../requirements";
import type { Options } from "../options";
import type { Action } from "../plan";

/** A function that performs one step on one member. */
export type ActionHandler = (cluster: RedisContext, member: Member, step: Step<Action>) => Promise<void>;

const sysctlFile = "/etc/sysctl.d/60-datastore-redis.conf";

/** Describes the Redis packages for the install and upgrade code that all datastores share. */
export function serverPackages(options: Options): UpgradablePackages {
  const { server } = vendorPackagesAndUser(options);
  return { server: { name: server }, families: packageNamePrefixes, unit: `${server}.service` };
}

export const installRedisPackages: ActionHandler = async (cluster, member) => {
  const { spec } = cluster;
  const guest = await cluster.guest(member.name);
  const { server } = vendorPackagesAndUser(spec.options);
  await excludeFromUnattendedUpgrades(guest, packageNamePrefixes);
  await excludeFromNeedrestart(guest, `${server}.service`);
  await guest.run(sh`mkdir -p ${configDirectory}`);
  // Redis forks to save its data, and needs extra memory only for the pages that change. Without overcommit the kernel
  // would require memory for a full copy. In a container the host's setting applies.
  await guest.write(sysctlFile, "vm.overcommit_memory = 1\n");
  await guest.run(sh`sysctl -q -p ${sysctlFile} || true`);
  await configureSystemdUnit(cluster, guest);
  await installDatabasePackages(cluster, member, {
    ...serverPackages(spec.options),
    packages: () => requiredPackages(spec.options),
    prefer: (to, version) => to.write(aptPreferencesFile, aptPreferences(spec.options.vendor, version)),
    offers: async (from) =>
      (await from.probe(sh`apt-cache madison ${server} | cut -d '|' -f 2`)).split(/\s+/).filter(Boolean),
  });
};

/**
 * Configures the server's systemd unit. A running server is not affected until its next stop or start. The unit:
 *
 * - starts the server only when that is safe for the data;
 * - sets the replication limits that depend on the host's memory;
 * - stops the server cleanly.
 */
export async function configureSystemdUnit({ spec: { options } }: RedisContext, guest: Guest): Promise<void> {
  const { server, user } = vendorPackagesAndUser(options);
  const preStartScript = `mkdir -p /run/datastores; head -n ${configHeaderLineCount} ${configFile} >${runningSettingsFile}; ${writeStartupConfigScript(options)}`;
  // During the first AOF rewrite after a full sync, a server refuses to exit and forgets the request. SIGTERM is
  // therefore repeated until it exits (Redis: `server.c`, finishShutdown).
  const terminateLoop = "while kill -TERM ${MAINPID} 2>/dev/null; do sleep 1; done";
  await guest.run(sh`mkdir -p ${dirname(crashHookPath)}`);
  await guest.write(crashHookPath, crashHookScript(server, options.persistence), { mode: "0755" });
  await installStartGuard(guest, `${server}.service`, {
    server,
    user,
    configured: configFile,
    data: `${dataDirectory}/${dataFileOrDirectory(options)}`,
    first: `/bin/sh -c "${preStartScript.replaceAll("$", "$$$$")}"`,
    service: [
      `ExecStartPre=-+${crashHookPath}`,
      `ExecStopPost=-+${crashHookPath} stopped`,
      "ExecStart=",
      `ExecStart=/usr/bin/${server} ${startupConfigFile} --supervised systemd --daemonize no`,
      // Kill a hung server here, so that systemd's own signal does not start a second timeout.
      `ExecStop=+/bin/sh -c "timeout 890 /bin/sh -c '${terminateLoop}' || kill -KILL \${MAINPID}"`,
      `ReadWritePaths=-${dataPath}`,
      `User=${user}`,
    ],
  });
}

/**
 * Writes a member's certificates and configuration file. If the server is running, this step also applies the ACL
 * users, certificates and runtime settings to it without a restart.
 */
export const configureMember: ActionHandler = async (cluster, member, step) =>
  void (await applyConfiguration(cluster, member, step));

/**
 * Performs the `configure` step on a member. Returns true if the running server received the settings, and false if the
 * server is down or unresponsive.
 */
export async function applyConfiguration(cluster: RedisContext, member: Member, step: Step<Action>): Promise<boolean> {
  const { spec, passwords } = cluster;
  const guest = await cluster.guest(member.name);
  const { server, user } = vendorPackagesAndUser(spec.options);
  const owner = `${user}:${user}`;
  await guest.run(sh`mkdir -p ${configDirectory}; chown ${owner} ${configDirectory}; chmod 700 ${configDirectory}`);
  // Update the unit for the next start, in case an earlier version of this package wrote it.
  await configureSystemdUnit(cluster, guest);
  const { authority, isNewCertificate } = await writeCertificates(
    guest,
    member,
    { wanted: cluster.authority, step: step.argument },
    {
      folder: configDirectory,
      owner,
      shared: owner,
    },
  );
  const text = renderConfigFile(spec, member, passwords, authority);
  const readInvocationId = () => guest.probe(sh`systemctl show --value -p InvocationID ${server}`);
  const invocationId = await readInvocationId();
  const view = await queryServerAfterLoading(cluster, guest);
  await validateConfiguration(guest, server, user, text);
  await configureTuning(guest, tuningProfile(spec.options));
  if (view) {
    await configureRunningServer(cluster, guest, authority, view);
    if (isNewCertificate || !(await isConfiguredForAuthorities(guest, authority)))
      await waitForNewCertificate(guest, member, authority);
  }
  // Write the file only after the running server has the settings. A later run skips this step if the file is current.
  const isStaged = view !== undefined && !canApplySettingsLive(spec.options, await readRunningSettings(guest));
  // A revoked password must not return at a reboot.
  if (isStaged) await rewriteClientAclUser(cluster, guest, configFile);
  const wrote = await writeConfigurationFile(guest, configFile, text, { mode: "600", owner, isStaged });
  // If the server restarted after it received the settings, it read the old file, and no observation would detect that.
  if (view && wrote && (await readInvocationId()) !== invocationId) return applyConfiguration(cluster, member, step);
  await markCertificatesLoaded(guest, configDirectory);
  return view !== undefined;
}

/**
 * Applies the replication limits, ACL users, certificates and runtime settings to a running server. Throws if the
 * server stops responding afterwards.
 */
async function configureRunningServer(
  cluster: RedisContext,
  guest: Guest,
  authority: CertificateAuthority,
  { info }: ServerView,
): Promise<void> {
  const { options } = cluster.spec;
  const warning = lowMemoryWarning(options, info.total_system_memory);
  if (warning !== undefined) guest.log(warning);
  // Record the new settings first. A setting may make the server unreachable, and the next observation must then show
  // which settings to revert.
  await guest.write(runningSettingsFile, updatedRunningSettings(options, await readRunningSettings(guest)));
  const { replica } = adminAndReplicaUsersPerCa(authority)[0]!;
  const commands = [
    ...limitCommands(info, options),
    ...Object.entries(aclUsers(cluster.passwords, authority, options)).map(setUserCommand),
    ["CONFIG", "SET", "masteruser", replica.name, "masterauth", replica.password],
    ["CONFIG", "SET", ...Object.entries(certificateFiles).flat()],
  ];
  await explainUnknownCommand(guest, applyLiveSettings(cluster, guest, commands));
  const { said: view, why } = await queryServer(guest, cluster.authority);
  if (!view)
    throw new Error(
      `the server on ${guest.name} stopped responding after the new settings were applied: ${why}. Revert or fix them in \`configuration\`, then run \`pulumi up\``,
    );
}

const readRunningSettings = (guest: Guest): Promise<string> =>
  guest.probe(sh`cat ${runningSettingsFile} 2>/dev/null || true`);

/** The settings that point to the server's TLS files. */
const certificateFiles = {
  "tls-ca-cert-file": `${configDirectory}/ca.pem`,
  "tls-cert-file": `${configDirectory}/server.pem`,
  "tls-key-file": `${configDirectory}/server.key`,
};

/** Returns whether the server's configuration file was written for the currently trusted CAs. */
async function isConfiguredForAuthorities(guest: Guest, authority: CertificateAuthority): Promise<boolean> {
  return (await readNewestVersion(guest, configFile)).includes(sha256(trustBundleOf(authority)));
}

/** Waits until a running server presents its new certificate on both ports. */
const waitForNewCertificate = (guest: Guest, { address }: Member, authority: CertificateAuthority): Promise<void> =>
  waitUntilCertificateIsServed(
    guest,
    authority,
    [port, clusterBusPort].map((each) => `-connect ${address}:${each}`),
    { folder: configDirectory },
  );

/**
 * Returns the `CONFIG SET` command that sizes a running server's replication limits from the host's memory. At startup,
 * the systemd unit sets the same limits.
 */
function limitCommands(info: ServerView["info"], options: Options): Command[] {
  const limits = Object.entries(replicationLimitsForMemory(info.total_system_memory, options));
  return limits.length === 0 ? [] : [["CONFIG", "SET", ...limits.flat()]];
}

/**
 * Returns the `ACL SETUSER` command that replaces all of a user's rules atomically. Connected clients stay connected,
 * and removed passwords stop working.
 */
const setUserCommand = ([name, rules]: [name: string, rules: string]): Command => [
  "ACL",
  "SETUSER",
  name,
  ...rules.split(" "),
];

/**
 * Updates the passwords and permissions of the clients' ACL user, both in the running server and in the configuration
 * file. Other pending settings are not applied.
 */
export const updateClientAclUser: ActionHandler = async (cluster, { name }) => {
  const { spec, authority, passwords } = cluster;
  const guest = await cluster.guest(name);
  const { server, user } = vendorPackagesAndUser(spec.options);
  const isRunning = (await queryServerAfterLoading(cluster, guest)) !== undefined;
  const text = replaceDefaultUserAclLine(
    await guest.probe(sh`cat ${configFile}`),
    defaultUserAclLine(passwords, spec.options),
  );
  await validateConfiguration(guest, server, user, text);
  if (isRunning)
    await explainUnknownCommand(
      guest,
      runWriteCommands(guest, authority, [setUserCommand(["default", defaultUserAclRules(passwords, spec.options)])]),
    );
  for (const file of [configFile, stagedPathOf(configFile), previousPathOf(configFile)])
    await rewriteClientAclUser(cluster, guest, file);
};

/** Updates the clients' ACL user in one version of the configuration file, if that version exists. */
async function rewriteClientAclUser({ spec, passwords }: RedisContext, guest: Guest, file: string): Promise<void> {
  const { user } = vendorPackagesAndUser(spec.options);
  const previous = await guest.probe(sh`cat ${file} 2>/dev/null || true`);
  if (previous === "") return;
  const text = replaceDefaultUserAclLine(previous, defaultUserAclLine(passwords, spec.options));
  await guest.write(file, text, { mode: "600", owner: `${user}:${user}` });
}

/**
 * Updates the clients' ACL user if it still has the default permissions of an earlier version of this package. The
 * `verify` step calls this for every member, so that old and newly configured members grant the same permissions.
 */
export async function replaceLegacyPermissions(cluster: RedisContext, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  const [, ...legacyLines] = acceptedAclLines(cluster.passwords, cluster.spec.options);
  const text = await guest.probe(sh`cat ${configFile}`);
  if (legacyLines.some((line) => text.includes(line)))
    await updateClientAclUser(cluster, member, { do: "secure", on: [member.name] });
}

/** Throws if the server's output says that `clientCommands` names an unknown command or category. */
function refuseUnknownCommand(guest: Guest, output: string): void {
  const [, command] = /(?:ACL rule|SETUSER modifier) '[+-]([^']*)'.*Unknown command or category/.exec(output) ?? [];
  if (command !== undefined)
    throw new Error(
      `cannot set the client permissions, because the server on ${guest.name} has no command or category ${command}. Remove it from \`clientCommands\``,
    );
}

/**
 * Awaits an `ACL SETUSER` call, and throws a clearer error if the server rejects an unknown command name. This is
 * needed for Redis 7.0, where `validateConfiguration` does not catch such names.
 */
const explainUnknownCommand = (guest: Guest, update: Promise<unknown>): Promise<unknown> =>
  update.catch((error: unknown) => {
    refuseUnknownCommand(guest, errorMessage(error));
    throw error;
  });

/**
 * Validates a configuration file by starting the installed server with it, because only the server knows all its
 * settings. The server gets no port to listen on, so it exits after parsing the file. `dir` is overridden, because the
 * data directory may not exist yet.
 */
export async function validateConfiguration(guest: Guest, server: string, user: string, text: string): Promise<void> {
  const program = `/usr/bin/${server}`;
  const output = await guest.probe(
    sh`runuser -u ${user} -- timeout 10 ${program} - --port 0 --tls-port 0 --unixsocket '' --daemonize no --dir /tmp --cluster-enabled no 2>&1 || true`,
    text.replace(/^dir .*\n/m, ""),
  );
  refuseUnknownCommand(guest, output);
  const problem =
    /FATAL CONFIG FILE ERROR[^\n]*\n(?:Reading the configuration file, at line \d+\n)?([^]*)/
      .exec(output)?.[1]
      ?.trim()
      .split("\n")
      .slice(0, 2)
      .join(": ")
      .replace(/#[0-9a-f]{64}/g, "#…") ?? describeUnresolvedSettings(output);
  if (problem !== undefined)
    throw new Error(
      `cannot apply this configuration, because the server on ${guest.name} would not start with it: ${problem}. Fix it in \`configuration\``,
    );
}

/**
 * Describes the unknown settings that Redis 8 lists in its startup output, if any. Redis 8 treats an unknown setting as
 * a module setting, and exits if no loaded module defines it.
 */
function describeUnresolvedSettings(output: string): string | undefined {
  const [, list = ""] = /Unresolved Configuration\(s\) Detected:\n([^]*)/.exec(output) ?? [];
  const settings = [...list.matchAll(/>>> '(.*)'$/gm)].map(([setting]) => setting);
  return settings.length === 0 ? undefined : `${settings.join(", ")}: no such setting`;
}
