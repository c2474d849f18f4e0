import type { PreflightCheck, Machine } from "./check";
import { duration } from "./duration";

/**
 * A member has no other database server. apt would remove the packages of another vendor's; one that runs from
 * elsewhere only takes its share of the machine.
 */
export const rivals: PreflightCheck = ({ sight: status, needs }) => {
  const rule = `a member's machine has no other database server than its ${needs.server}`;
  if (status.rivals.length > 0) {
    const packages = status.rivals.map((rival) => rival.split(" ")[0]).join(" ");
    return {
      grave: true,
      rule,
      saw: `apt would remove ${status.rivals.join(", ")}`,
      wayForward: `save its data, then \`sudo apt-get remove ${packages}\``,
    };
  }
  if (status.process === undefined) return undefined;
  return { rule, saw: `${status.process} runs`, wayForward: "move it to another machine" };
};

/** Seconds for which apt's daily work may hold its locks. */
const daily = 120;

/** No process holds apt for long: the installation waits for it ten minutes, and no longer. */
export const apter: PreflightCheck = ({ sight: { apter: holder } }) => {
  if (holder === undefined || holder.seconds <= daily) return undefined;
  return {
    rule: "nobody holds apt for long",
    saw: `${holder.who} holds it, and has run for ${duration(holder.seconds)}`,
    wayForward:
      "the installation waits for it, ten minutes at most: see whether it asks somebody a question, and answer or end it",
  };
};

/**
 * No member restarts by itself. Each machine upgrades by its own timer: the server restarts with its package, or the
 * machine reboots, while another's still transfers its state. On a new member the packages are spared as they are
 * installed; when it reboots is for those to say who made the image.
 */
export const restarts: PreflightCheck = (machine) => {
  const { sight: status, needs } = machine;
  const blacklist = needs.packages.map((name) => `"${name}"; `).join("");
  const causes = [
    status.upgrades &&
      !isSpared(machine) && {
        what: `upgrades ${needs.server}`,
        remedy: setOption(`Package-Blacklist { ${blacklist}}`, "99-datastore"),
      },
    status.reboots && { what: "reboots the machine", remedy: setOption('Automatic-Reboot "false"', "99-no-reboot") },
  ].filter((cause) => cause !== false);
  if (causes.length === 0) return undefined;
  return {
    rule: "members restart one after another, when somebody says so",
    saw: `unattended-upgrades ${causes.map(({ what }) => what).join(" and ")} by itself`,
    wayForward: causes.map(({ remedy }) => remedy).join("; "),
  };
};

/** Whether unattended-upgrades leaves the server's packages alone, or will once they are installed. */
function isSpared({ newcomer, sight: status, needs }: Machine): boolean {
  if (newcomer !== undefined) return true;
  const patterns = status.spared.split(/\s+/).filter(Boolean);
  const beginnings = patterns.map((pattern) => pattern.replace(/^\^|\.\*$/g, ""));
  return needs.packages.every((name) => beginnings.some((beginning) => name.startsWith(beginning)));
}

/** The command that gives unattended-upgrades an option. */
const setOption = (option: string, file: string): string =>
  `\`echo 'Unattended-Upgrade::${option};' | sudo tee /etc/apt/apt.conf.d/${file}\``;
