import { accountHandlers, setUsersBeforeStart } from "../addOns/accounts/handlers";
import { accountEditorsOf } from "../addOns/accounts/support";
import { observeAddOns } from "../addOns/observe";
import { planWithAddOns } from "../addOns/plan";
import { withAddOnWork, type AddOnStatus } from "../addOns/status";
import type { MemberStatus } from "../member/status";
import { approvalAlwaysRequired, approvalNeverRequired, type ApprovalRules } from "../planning/approval";
import type { AnyDatastore } from "./datastore";

type Handlers = AnyDatastore["actions"]["handlers"];

function handlersOf({ addOns: support, actions }: AnyDatastore): Handlers {
  return {
    ...accountHandlers(support.accounts),
    async configure(cluster, member, step) {
      await actions.handlers.configure!(cluster, member, step);
      await setUsersBeforeStart(support.accounts, cluster, member);
    },
  };
}

const approvalOf = (added: Handlers, own: ApprovalRules): ApprovalRules => ({
  ...Object.fromEntries(Object.keys(added).map((action) => [action, approvalNeverRequired])),
  "drop-database": { ...approvalAlwaysRequired, affects: "object" },
  ...own,
});

/** Returns a datastore that also observes, plans and performs the optional features, such as declared users. */
export function withAddOns(database: AnyDatastore): AnyDatastore {
  const { addOns: support, model, actions } = database;
  const added = handlersOf(database);
  return {
    ...database,
    async observe(cluster, member) {
      const status = await database.observe(cluster, member);
      if (!("installed" in status)) return status;
      return withAddOnWork(status, await observeAddOns(support, cluster, member, model.isServing(status)));
    },
    model: {
      ...model,
      healthy: (member, members, last?: MemberStatus & AddOnStatus) =>
        withAddOnWork(model.healthy(member, members, last), last?.addOns ?? {}),
    },
    plan: (desired, observed) =>
      planWithAddOns(
        { desired, observed, accountEditors: accountEditorsOf(support.accounts, desired.members) },
        database.plan,
      ),
    actions: { ...actions, handlers: { ...actions.handlers, ...added }, approval: approvalOf(added, actions.approval) },
  };
}
