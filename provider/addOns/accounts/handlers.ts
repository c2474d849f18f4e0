import type { RunContext } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import type { Step } from "../../planning/step";
import { databaseArgumentOf, type AccountAction } from "../plan";
import { AccountEditor } from "./editor";
import type { AccountSupport } from "./support";

type Handler = (cluster: RunContext, member: Member, step: Step) => Promise<void>;

export function accountHandlers(support: AccountSupport<unknown>): Record<AccountAction, Handler> {
  const withEditor =
    (operation: (editor: AccountEditor, cluster: RunContext, step: Step) => Promise<void>): Handler =>
    async (cluster, member, step) =>
      operation(await AccountEditor.open(support, cluster, member), cluster, step);
  return {
    "create-databases": withEditor((editor) => editor.createDatabases()),
    "set-users": withEditor((editor) => editor.setUsers()),
    "drop-users": withEditor((editor) => editor.dropUsers()),
    "drop-database": withEditor((editor, { addOns }, { argument }) =>
      editor.dropDatabase(addOns!.dropDatabases!.find((name) => databaseArgumentOf(name) === argument)!),
    ),
    "verify-accounts": withEditor((editor) => editor.verify()),
  };
}

/** Gives a new member its users before it starts, if they are not replicated, so that no client is turned away. */
export async function setUsersBeforeStart(
  support: AccountSupport<unknown>,
  cluster: RunContext,
  member: Member,
): Promise<void> {
  if (cluster.addOns?.users && (await support.needsUsersBeforeStart?.(cluster, member)))
    await (await AccountEditor.open(support, cluster, member)).setUsersBeforeStart();
}
