import type { Guest } from "../../guest/guest";
import { sh, enableUnitScript } from "../../guest/shell";
import { internodePort, cassandraYamlPath, serverPackage } from "./configuration";

const retryUnit = "datastores-cassandra-retry.service";
const retryScript = "/usr/local/lib/datastores/cassandra-retry";

/** A shell command that prints `retry=yes` if the retry service is enabled (see `installStartRetryService`). */
export const retryServiceCheckScript = sh`! systemctl is-enabled --quiet ${retryUnit} 2>/dev/null || echo retry=yes`;

/**
 * Returns a boot script that retries a failed Cassandra start as soon as a seed is reachable.
 *
 * On a member that is not a seed, Cassandra exits if it finds no other member within a minute. If that member boots
 * long before the seeds, it reaches systemd's start limit and stays down.
 *
 * The script retries only once per boot, and not at all after `pulumi up` has started the member. With unlimited
 * retries, the member would always appear to be starting. That would block the `pulumi up` that repairs the seeds.
 */
export const renderStartRetryScript = (
  options = cassandraYamlPath,
  startedByRun = "/run/datastores/let-start",
): string => `#!/bin/bash
unit=${serverPackage.name}.service
a_seed_listens() {
  for seed in $(grep '^seed_provider:' ${options} | grep -oE '[0-9a-fA-F.:]+:${internodePort}'); do
    timeout 3 bash -c "exec 3<>/dev/tcp/\${seed%:*}/${internodePort}" 2>/dev/null && return
  done
  return 1
}
until [ -e ${startedByRun} ]; do
  case $(systemctl show -P ActiveState $unit) in
    active) exit 0 ;;
    inactive) [ -n "$(systemctl show -P Job $unit)" ] || exit 0 ;;
    failed)
      # A unit that is stopped while it starts is also failed, and must stay down.
      journalctl -q -b -o cat -n 10 -u $unit | grep -q 'Start request repeated too quickly' || exit 0
      if a_seed_listens; then
        echo "a seed is back: starting Cassandra again"
        systemctl reset-failed $unit
        exec systemctl start --no-block $unit
      fi
      ;;
  esac
  sleep 5
done
`;

const unitText = `[Unit]
Description=Start Cassandra again when a seed is back
After=${serverPackage.name}.service

[Service]
ExecStart=${retryScript}

[Install]
WantedBy=multi-user.target
`;

/** Installs the systemd service that retries a failed Cassandra start after a boot. It first runs at the next boot. */
export async function installStartRetryService(guest: Guest): Promise<void> {
  await guest.write(retryScript, renderStartRetryScript(), { mode: "0755" });
  await guest.write(`/etc/systemd/system/${retryUnit}`, unitText);
  await guest.run(enableUnitScript(retryUnit));
}
