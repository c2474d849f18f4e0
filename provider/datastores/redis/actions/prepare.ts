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
import type { Step as Planned } from "../../../planning/step";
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

/** What is done on one member. */
export type ActionHandler = (cluster: Redis, member: Member, step: Planned<Action>) => Promise<void>;

const sysctl = "/etc/sysctl.d/60-datastore-redis.conf";

/** What is upgraded with the server. */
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
  // While a server writes its data anew it needs room for what changes meanwhile; the kernel would ask for room for all
  // of it. In a container the host's word counts.
  await guest.write(sysctl, "vm.overcommit_memory = 1\n");
  await guest.run(sh`sysctl -q -p ${sysctl} || true`);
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
 * Has the unit start a server only where it may, with the limits of its machine; and stop it. On a server that runs it
 * changes nothing until then.
 */
export async function guarded({ spec: { options } }: Redis, guest: Guest): Promise<void> {
  const { server, user } = vendorOf(options);
  const first = `mkdir -p /run/datastores; head -n ${headerLines} ${optionsFile} >${runningFile}; ${writeStartFile(options)}`;
  // While it writes its data for the first time after a full sync a server refuses to end, and forgets that it was
  // asked: so it is asked until it has (Redis: `server.c`, finishShutdown).
  const ask = "while kill -TERM ${MAINPID} 2>/dev/null; do sleep 1; done";
  await guest.run(sh`mkdir -p ${dirname(afterCrash)}`);
  await guest.write(afterCrash, afterCrashText(server, options.persistence), { mode: "0755" });
  await guardUnit(guest, `${server}.service`, {
    server,
    user,
    configured: optionsFile,
    data: `${dataDirectory}/${dataFile(options)}`,
    first: `/bin/sh -c "${first.replaceAll("$", "$$$$")}"`,
    service: [
      `ExecStartPre=-+${afterCrash}`,
      `ExecStopPost=-+${afterCrash} stopped`,
      "ExecStart=",
      `ExecStart=/usr/bin/${server} ${startFile} --supervised systemd --daemonize no`,
      // One that hangs gets no second term by the unit's own signal.
      `ExecStop=+/bin/sh -c "timeout 890 /bin/sh -c '${ask}' || kill -KILL \${MAINPID}"`,
      `ReadWritePaths=-${dataPath}`,
      `User=${user}`,
    ],
  });
}

/**
 * Gives a member its settings. A server that runs takes at once what it can: users, certificates and live settings. The
 * options file is written last: seen as wanted, it says that all else was done too.
 */
export const configure: ActionHandler = async (cluster, member, step) => void (await configured(cluster, member, step));

/** Does the same, and says whether a server was told: one that is down or silent is not. */
export async function configured(cluster: Redis, member: Member, step: Planned<Action>): Promise<boolean> {
  const { spec, passwords } = cluster;
  const guest = await cluster.guest(member.name);
  const { server, user } = vendorOf(spec.options);
  const owner = `${user}:${user}`;
  await guest.run(sh`mkdir -p ${folder}; chown ${owner} ${folder}; chmod 700 ${folder}`);
  // That of a guest which an earlier version has prepared is renewed so, for the next start.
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
  const lookAtStart = () => guest.probe(sh`systemctl show --value -p InvocationID ${server}`);
  const start = await lookAtStart();
  const said = await viewOnceRead(cluster, guest);
  await judge(guest, server, user, text);
  if (said) {
    await tellOptions(cluster, guest, authority, said);
    if (anew || !(await hasRead(guest, authority))) await showsNewCertificate(guest, member, authority);
  }
  const wrote = await guest.write(optionsFile, text, { mode: "600", owner });
  // One that was started anew after it was told has read the former file: nobody would see that it runs with that.
  if (said && wrote && (await lookAtStart()) !== start) return configured(cluster, member, step);
  await noteRead(guest, folder);
  return said !== undefined;
}

/** Gives a running server its limits, users, certificates and live settings, and asks whether it still answers. */
async function tellOptions(cluster: Redis, guest: Guest, authority: Authority, { info }: Said): Promise<void> {
  const { options } = cluster.spec;
  const warning = tooLittle(options, info.total_system_memory);
  if (warning !== undefined) guest.log(warning);
  // Written first: a setting may be the last thing that a server is told, for want of a connection after it, and then
  // is seen to be what has to be taken back.
  const running = await guest.probe(sh`cat ${runningFile} 2>/dev/null || true`);
  await guest.write(runningFile, runningHeader(options, running));
  const { replica } = logins(authority)[0]!;
  const commands = [
    ...limitsFor(info, options),
    ...Object.entries(users(cluster.passwords, authority, options)).map(setUser),
    ["CONFIG", "SET", "masteruser", replica.name, "masterauth", replica.password],
    ["CONFIG", "SET", ...Object.entries(certificateFiles).flat()],
  ];
  await withUsers(guest, tellSettings(cluster, guest, commands));
  const { said, why } = await viewOf(guest, cluster.authority);
  if (!said)
    throw new Error(
      `the server on ${guest.name} does not answer its administrator any more with these settings: ${why}. Take them back in \`configuration\`, or mend them, and run \`pulumi up\``,
    );
}

/** The settings that name the files of a server's certificate. */
const certificateFiles = {
  "tls-ca-cert-file": `${folder}/ca.pem`,
  "tls-cert-file": `${folder}/server.pem`,
  "tls-key-file": `${folder}/server.key`,
};

/** Whether a server's options file was written for the authorities that are trusted now. */
async function hasRead(guest: Guest, authority: Authority): Promise<boolean> {
  const count = await guest.probe(sh`grep -c ${sha256(bundle(authority))} ${optionsFile} 2>/dev/null || true`);
  return count.trim() === "1";
}

/** Waits until a running server shows its new certificate at each of its ports. */
const showsNewCertificate = (guest: Guest, { address }: Member, authority: Authority): Promise<void> =>
  showsCertificate(
    guest,
    authority,
    [port, busPort].map((each) => `-connect ${address}:${each}`),
    { folder },
  );

/** Has a server that runs take the limits of its machine: one that starts has them from its unit. */
function limitsFor(info: Said["info"], options: Options): Command[] {
  const limits = Object.entries(limitsOf(info.total_system_memory, options));
  return limits.length === 0 ? [] : [["CONFIG", "SET", ...limits.flat()]];
}

/** Replaces a user whole, in one piece: who is connected stays so, and an ended password ends. */
const setUser = ([name, rules]: [name: string, rules: string]): Command => [
  "ACL",
  "SETUSER",
  name,
  ...rules.split(" "),
];

/** The user of clients alone, of a server that runs and in its file: other settings may have to wait. */
export const secure: ActionHandler = async (cluster, { name }) => {
  const { spec, authority, passwords } = cluster;
  const guest = await cluster.guest(name);
  const { server, user } = vendorOf(spec.options);
  const runs = (await viewOnceRead(cluster, guest)) !== undefined;
  const text = withClient(await guest.probe(sh`cat ${optionsFile}`), clientLine(passwords, spec.options));
  await judge(guest, server, user, text);
  if (runs) await withUsers(guest, tell(guest, authority, [setUser(["default", clientOf(passwords, spec.options)])]));
  await guest.write(optionsFile, text, { mode: "600", owner: `${user}:${user}` });
};

/**
 * Gives clients the usual commands of this version on a member that an earlier one has set up: once a run has changed
 * something, all members let clients do the same.
 */
export async function renewRights(cluster: Redis, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  const [, ...former] = clientLines(cluster.passwords, cluster.spec.options);
  const text = await guest.probe(sh`cat ${optionsFile}`);
  if (former.some((line) => text.includes(line))) await secure(cluster, member, { do: "secure", on: [member.name] });
}

/** Names a command that clients are not to have and that a server does not know, where its answer says so. */
function refuseUnknownCommand(guest: Guest, answer: string): void {
  const [, command] = /(?:ACL rule|SETUSER modifier) '[+-]([^']*)'.*Unknown command or category/.exec(answer) ?? [];
  if (command !== undefined)
    throw new Error(
      `the server on ${guest.name} knows no command or category ${command}. Take it out of \`clientCommands\``,
    );
}

/** Gives a running server its users beside other commands. Redis 7.0 looks at the names of commands only now. */
const withUsers = (guest: Guest, telling: Promise<unknown>): Promise<unknown> =>
  telling.catch((error: unknown) => {
    refuseUnknownCommand(guest, reason(error));
    throw error;
  });

/**
 * Asks the server that is installed whether it would start so: it knows its own settings, no list of ours does. One
 * that listens nowhere has read all of them. Its data directory may not be there yet.
 */
export async function judge(guest: Guest, server: string, user: string, text: string): Promise<void> {
  const program = `/usr/bin/${server}`;
  const answer = await guest.probe(
    sh`runuser -u ${user} -- timeout 10 ${program} - --port 0 --tls-port 0 --unixsocket '' --daemonize no --dir /tmp --cluster-enabled no 2>&1 || true`,
    text.replace(/^dir .*\n/m, ""),
  );
  refuseUnknownCommand(guest, answer);
  const wrong =
    /FATAL CONFIG FILE ERROR[^\n]*\n(?:Reading the configuration file, at line \d+\n)?([^]*)/
      .exec(answer)?.[1]
      ?.trim()
      .split("\n")
      .slice(0, 2)
      .join(": ")
      .replace(/#[0-9a-f]{64}/g, "#…") ?? unresolved(answer);
  if (wrong !== undefined)
    throw new Error(
      `the server on ${guest.name} would not start with this configuration: ${wrong}. Mend it in \`configuration\``,
    );
}

/**
 * What Redis 8 takes for a module's settings, for it does not know them, and ends over once no module is loaded that
 * has them.
 */
function unresolved(answer: string): string | undefined {
  const [, list = ""] = /Unresolved Configuration\(s\) Detected:\n([^]*)/.exec(answer) ?? [];
  const settings = [...list.matchAll(/>>> '(.*)'$/gm)].map(([setting]) => setting);
  return settings.length === 0 ? undefined : `${settings.join(", ")}: no such setting`;
}
