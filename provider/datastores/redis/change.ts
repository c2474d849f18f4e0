import { withVersion } from "../../planning/versions";
import type { Change } from "../datastore";
import { changes, header, isCurrent } from "./settings/configuration";
import type { Options } from "./options";
import { rightsChange } from "./settings/rights";
import type { Status } from "./status";

/**
 * What is seen of a member once there are to be other settings or passwords. It knows no other member by its options.
 */
export function withPendingChange(status: Status, { options, passwords }: Change<Options>): Status {
  if (!("configured" in status)) return status;
  const rights = options && rightsChange(options.was, options.wanted);
  const client = [passwords, rights].filter((words) => words !== undefined).join(", ");
  const others = options && changes(options.was, options.wanted) !== "" ? options : undefined;
  return {
    ...withVersion(status, options?.was),
    ...(others && {
      configured: false,
      settings: changes(others.was, others.wanted),
      ...(status.is === "up" && { current: status.current && isCurrent(others.wanted, header(others.was)) }),
    }),
    // What is not installed has no users yet: it is configured with all of them.
    ...(client !== "" && status.installed && { secured: false, passwords: client }),
  };
}
