import { dirname } from "node:path/posix";
import type { Authority } from "../../../document/inputs";
import { bundle } from "../../../security/bundle";
import { reason } from "../../../errors";
import { noteRead, showsCertificate, writeCertificates } from "../../../guest/certificates";
import { guardUnit } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { sparePackages, spareUnit } from "../../../guest/packages";
import { sh } from "../../../guest/shell";
import { installVersion } from "../../../member/prepare";
import type { ServerPackages } from "../../../member/upgrade";
import type { Step } from "../../../planning/step";
import type { Member } from "../../../planning/spec";
import { tell, viewOf, type Command, type Redis, type Said } from "../cluster/client";
import {
  busPort,
  clientLine,
  clientLines,
  clientOf,
  dataDirectory,
  dataFile,
  dataPath,
  families,
  folder,
  headerLines,
  logins,
  optionsFile,
  optionsText,
  packages,
  pinFile,
  pins,
  port,
  runningFile,
  runningHeader,
  sha256,
  users,
  vendorOf,
  withClient,
} from "../settings/configuration";
import { afterCrash, afterCrashText } from "../persistence/crash";
import { viewOnceRead } from "../cluster/answering";
import { limitsOf, startFile, writeStartFile } from "../settings/limits";
import { tellSettings } from "../settings/live";
import { tooLittle } from "../requirements";
import type { Options } from "../options";
import type { Action } from "../plan";

/** A function that performs one step on one member. */
export type ActionHandler = (cluster: Redis, member: Member, step: Step<Action>) => Promise<void>;

const sysctlFile = "/etc/sysctl.d/60-datastore-redis.conf";

/** Returns the packages that are upgraded together with the server, and its unit. */
export function ownPackages(options: Options): ServerPackages {
  const { server } = vendorOf(options);
  return { server: { name: server }, families, unit: `${server}.service` };
}

export const install: ActionHandler = async (cluster, member) => {
  const { spec } = cluster;
  const guest = await cluster.guest(member.name);
  const { server } = vendorOf(spec.options);
  await sparePackages(guest, families);
  await spareUnit(guest, `${server}.service`);
  await guest.run(sh`mkdir -p ${folder}`);
  // Redis forks to save its data, and needs extra memory only for the pages that change. Without overcommit the kernel
  // would require memory for a full copy. In a container the host's setting applies.
  await guest.write(sysctlFile, "vm.overcommit_memory = 1\n");
  await guest.run(sh`sysctl -q -p ${sysctlFile} || true`);
  await guarded(cluster, guest);
  await installVersion(cluster, member, {
    ...ownPackages(spec.options),
    packages: () => packages(spec.options),
    prefer: (to, version) => to.write(pinFile, pins(spec.options.vendor, version)),
    offers: async (from) =>
      (await from.probe(sh`apt-cache madison ${server} | cut -d '|' -f 2`)).split(/\s+/).filter(Boolean),
  });
};

/**
 * Configures the systemd unit to start the server only when that is safe, apply the memory-based limits and stop it
 * cleanly. A running server is not affected until its next stop or start.
 */
export async function guarded({ spec: { options } }: Redis, guest: Guest): Promise<void> {
  const { server, user } = vendorOf(options);
  const preStartScript = `mkdir -p /run/datastores; head -n ${headerLines} ${optionsFile} >${runningFile}; ${writeStartFile(options)}`;
  // During the first AOF rewrite after a full sync, a server refuses to exit and forgets the request. SIGTERM is
  // therefore repeated until it exits (Redis: `server.c`, finishShutdown).
  const terminateLoop = "while kill -TERM ${MAINPID} 2>/dev/null; do sleep 1; done";
  await guest.run(sh`mkdir -p ${dirname(afterCrash)}`);
  await guest.write(afterCrash, afterCrashText(server, options.persistence), { mode: "0755" });
  await guardUnit(guest, `${server}.service`, {
    server,
    user,
    configured: optionsFile,
    data: `${dataDirectory}/${dataFile(options)}`,
    first: `/bin/sh -c "${preStartScript.replaceAll("$", "$$$$")}"`,
    service: [
      `ExecStartPre=-+${afterCrash}`,
      `ExecStopPost=-+${afterCrash} stopped`,
      "ExecStart=",
      `ExecStart=/usr/bin/${server} ${startFile} --supervised systemd --daemonize no`,
      // Kill a hung server here, so that systemd's own signal does not start a second timeout.
      `ExecStop=+/bin/sh -c "timeout 890 /bin/sh -c '${terminateLoop}' || kill -KILL \${MAINPID}"`,
      `ReadWritePaths=-${dataPath}`,
      `User=${user}`,
    ],
  });
}

/**
 * Configures a member. A running server receives its users, certificates and live settings at once. The configuration
 * file is written last, so an up-to-date file proves that everything else was applied.
 */
export const configure: ActionHandler = async (cluster, member, step) => void (await configured(cluster, member, step));

/**
 * Performs the `configure` step. Returns whether a running server received the settings, which is false if it is down
 * or unresponsive.
 */
export async function configured(cluster: Redis, member: Member, step: Step<Action>): Promise<boolean> {
  const { spec, passwords } = cluster;
  const guest = await cluster.guest(member.name);
  const { server, user } = vendorOf(spec.options);
  const owner = `${user}:${user}`;
  await guest.run(sh`mkdir -p ${folder}; chown ${owner} ${folder}; chmod 700 ${folder}`);
  // Update the unit for the next start, in case an earlier version of this package wrote it.
  await guarded(cluster, guest);
  const { authority, anew } = await writeCertificates(
    guest,
    member,
    { wanted: cluster.authority, step: step.argument },
    {
      folder,
      owner,
      shared: owner,
    },
  );
  const text = optionsText(spec, member, passwords, authority);
  const readInvocationId = () => guest.probe(sh`systemctl show --value -p InvocationID ${server}`);
  const invocationId = await readInvocationId();
  const view = await viewOnceRead(cluster, guest);
  await judge(guest, server, user, text);
  if (view) {
    await configureRunningServer(cluster, guest, authority, view);
    if (anew || !(await isConfiguredForAuthorities(guest, authority)))
      await waitForNewCertificate(guest, member, authority);
  }
  const wrote = await guest.write(optionsFile, text, { mode: "600", owner });
  // If the server restarted after it received the settings, it read the old file, and no observation would detect that.
  if (view && wrote && (await readInvocationId()) !== invocationId) return configured(cluster, member, step);
  await noteRead(guest, folder);
  return view !== undefined;
}

/** Applies the limits, users, certificates and live settings to a running server, and checks that it still responds. */
async function configureRunningServer(
  cluster: Redis,
  guest: Guest,
  authority: Authority,
  { info }: Said,
): Promise<void> {
  const { options } = cluster.spec;
  const warning = tooLittle(options, info.total_system_memory);
  if (warning !== undefined) guest.log(warning);
  // Record the new settings first. A setting may make the server unreachable, and the next observation must then show
  // which settings to revert.
  const running = await guest.probe(sh`cat ${runningFile} 2>/dev/null || true`);
  await guest.write(runningFile, runningHeader(options, running));
  const { replica } = logins(authority)[0]!;
  const commands = [
    ...limitCommands(info, options),
    ...Object.entries(users(cluster.passwords, authority, options)).map(setUserCommand),
    ["CONFIG", "SET", "masteruser", replica.name, "masterauth", replica.password],
    ["CONFIG", "SET", ...Object.entries(certificateFiles).flat()],
  ];
  await explainUnknownCommand(guest, tellSettings(cluster, guest, commands));
  const { said: view, why } = await viewOf(guest, cluster.authority);
  if (!view)
    throw new Error(
      `the server on ${guest.name} stopped responding after the new settings were applied: ${why}. Revert or fix them in \`configuration\`, then run \`pulumi up\``,
    );
}

/** The settings that point to the server's TLS files. */
const certificateFiles = {
  "tls-ca-cert-file": `${folder}/ca.pem`,
  "tls-cert-file": `${folder}/server.pem`,
  "tls-key-file": `${folder}/server.key`,
};

/** Returns whether the server's configuration file was written for the currently trusted CAs. */
async function isConfiguredForAuthorities(guest: Guest, authority: Authority): Promise<boolean> {
  const count = await guest.probe(sh`grep -c ${sha256(bundle(authority))} ${optionsFile} 2>/dev/null || true`);
  return count.trim() === "1";
}

/** Waits until a running server presents its new certificate on both ports. */
const waitForNewCertificate = (guest: Guest, { address }: Member, authority: Authority): Promise<void> =>
  showsCertificate(
    guest,
    authority,
    [port, busPort].map((each) => `-connect ${address}:${each}`),
    { folder },
  );

/**
 * Returns the command that applies the memory-based limits to a running server. A starting server gets them from its
 * unit.
 */
function limitCommands(info: Said["info"], options: Options): Command[] {
  const limits = Object.entries(limitsOf(info.total_system_memory, options));
  return limits.length === 0 ? [] : [["CONFIG", "SET", ...limits.flat()]];
}

/**
 * Returns the command that replaces a user atomically. Connected clients stay connected, and removed passwords stop
 * working.
 */
const setUserCommand = ([name, rules]: [name: string, rules: string]): Command => [
  "ACL",
  "SETUSER",
  name,
  ...rules.split(" "),
];

/** Updates only the client user, in the running server and in its file. Other pending settings are not applied. */
export const secure: ActionHandler = async (cluster, { name }) => {
  const { spec, authority, passwords } = cluster;
  const guest = await cluster.guest(name);
  const { server, user } = vendorOf(spec.options);
  const isRunning = (await viewOnceRead(cluster, guest)) !== undefined;
  const text = withClient(await guest.probe(sh`cat ${optionsFile}`), clientLine(passwords, spec.options));
  await judge(guest, server, user, text);
  if (isRunning)
    await explainUnknownCommand(
      guest,
      tell(guest, authority, [setUserCommand(["default", clientOf(passwords, spec.options)])]),
    );
  await guest.write(optionsFile, text, { mode: "600", owner: `${user}:${user}` });
};

/**
 * Replaces the client permissions from an earlier version of this package with the current defaults, so that all
 * members grant the same permissions after any change.
 */
export async function renewRights(cluster: Redis, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  const [, ...legacyLines] = clientLines(cluster.passwords, cluster.spec.options);
  const text = await guest.probe(sh`cat ${optionsFile}`);
  if (legacyLines.some((line) => text.includes(line)))
    await secure(cluster, member, { do: "secure", on: [member.name] });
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
 * Awaits an update of a running server's users, and explains an unknown command. Redis 7.0 validates command names only
 * at this point.
 */
const explainUnknownCommand = (guest: Guest, update: Promise<unknown>): Promise<unknown> =>
  update.catch((error: unknown) => {
    refuseUnknownCommand(guest, reason(error));
    throw error;
  });

/**
 * Validates a configuration by starting the installed server with it, because only the server knows all its settings.
 * With no port to listen on, the server exits after parsing the file. `dir` is overridden, because the data directory
 * may not exist yet.
 */
export async function judge(guest: Guest, server: string, user: string, text: string): Promise<void> {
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
 * Describes the unknown settings in the output of Redis 8, if any. It treats them as module settings, and exits when no
 * loaded module defines them.
 */
function describeUnresolvedSettings(output: string): string | undefined {
  const [, list = ""] = /Unresolved Configuration\(s\) Detected:\n([^]*)/.exec(output) ?? [];
  const settings = [...list.matchAll(/>>> '(.*)'$/gm)].map(([setting]) => setting);
  return settings.length === 0 ? undefined : `${settings.join(", ")}: no such setting`;
}
