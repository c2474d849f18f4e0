import execa from "execa";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { cached } from "../tools/cache";
import type { Progress } from "../tools/progress";
import { type Container, runShell } from "./container";
import { databaseDaemon } from "./daemons";
import { waitUntilReady } from "./start";
import { startDaemon, stopDaemon } from "./supervisor";

const schemas = join(__dirname, "openstack", "schemas.sh");

/** Fills `state/mariadb` with OpenStack's migrated databases. The migrations run once, and their result is cached. */
export async function initializeDatabases(
  container: Container,
  tree: string,
  state: string,
  progress: Progress,
): Promise<void> {
  const files = join(state, "mariadb");
  const migrated = await cached(
    {
      name: "databases",
      title: "creating OpenStack's database schemas",
      from: { tree, schemas: readFileSync(schemas, "utf8") },
      async build(folder) {
        await migrate(container);
        await execa("cp", ["--archive", "--sparse=always", `${files}/.`, folder]);
        await execa("rm", ["--recursive", files]);
      },
    },
    progress,
  );
  await execa("cp", ["--archive", "--sparse=always", "--reflink=auto", migrated, files]);
}

async function migrate(container: Container): Promise<void> {
  await runShell(
    container,
    "mariadb-install-db --defaults-file=/etc/devcloud/mariadb.cnf --skip-test-db >/var/log/devcloud/mariadb-install.log 2>&1",
  );
  await startDaemon(container, databaseDaemon.name);
  await waitUntilReady(container, databaseDaemon);
  await runShell(container, "bash /opt/devcloud/openstack/schemas.sh >/var/log/devcloud/schemas.log 2>&1");
  await stopDaemon(container, databaseDaemon.name);
}
