import type { InputsForPlanning } from "../document/changes";
import { changedPlacementArguments } from "../document/placement";
import { requestedFlavorOf, requestedImageOf, membersToRebuild, membersToResize } from "../document/servers";
import { grownVolumeSize } from "../document/volumes";
import { memberNamesOf } from "../planning/spec";
import { isSshKeyChanging } from "../security/sshKeys";
import { membersWithNewServer } from "./storedPlan";
import { changedArgumentNames } from "./messages";

interface Change {
  before: InputsForPlanning;
  after: InputsForPlanning;
  /** The properties that differ. */
  keys: string[];
}

/** Returns the title that summarises a change in the preview, such as `members 3 to 5, flavor to m1.large`. */
export function summarizeClusterChange(before: InputsForPlanning, after: InputsForPlanning, keys: string[]): string {
  const change = { before, after, keys };
  const clauses = [
    stateClause(change),
    membershipClause(change),
    volumeSizeClause(change),
    replaceClause(change),
    imageClause(change),
    ...flavorClauses(change),
    recoveryClause(change),
    ...placementClauses(change),
    sshKeyClause(change),
    otherArgumentsClause(change),
  ];
  return clauses.filter(Boolean).join(", ") || `change ${keys.join(", ")}`;
}

const stayingMembers = ({ before, after }: Change) =>
  memberNamesOf(before).filter((name) => memberNamesOf(after).includes(name));

const stateClause = ({ after, keys }: Change) =>
  keys.includes("state") && (after.state === "stopped" ? "stop" : "start");

function membershipClause({ before, after }: Change) {
  const [previous, desired] = [memberNamesOf(before), memberNamesOf(after)];
  if (previous.length !== desired.length) return `members ${previous.length} to ${desired.length}`;
  const removed = previous.filter((name) => !desired.includes(name));
  const added = desired.filter((name) => !previous.includes(name));
  return removed.length > 0 && `${added.join(", ")} for ${removed.join(", ")}`;
}

function volumeSizeClause({ before, after }: Change) {
  const sizes = new Set(
    memberNamesOf(after).flatMap((name) => grownVolumeSize(before.servers, after.servers, name) ?? []),
  );
  return sizes.size > 0 && `volumes to ${[...sizes].join(" and ")} GiB`;
}

function replaceClause({ before, after }: Change) {
  const replaced = membersWithNewServer(before.members, after);
  return replaced.length > 0 && `replace ${replaced.join(", ")}`;
}

function imageClause(change: Change) {
  const rebuilt = membersToRebuild(change.before.servers, change.after.servers, stayingMembers(change));
  const images = new Set(rebuilt.map((name) => requestedImageOf(change.after.servers, name)));
  return images.size > 0 && `image to ${[...images].join(" and ")}`;
}

/**
 * Returns one part of the change's title for each new flavor: `flavor to m1.large` if all members are resized to it,
 * and `flavor of db-1 to m1.large` otherwise.
 */
function flavorClauses(change: Change): string[] {
  const { before, after } = change;
  const staying = stayingMembers(change);
  const resizedMembers = membersToResize(before.servers, after.servers, staying);
  const flavors = [...new Set(resizedMembers.map((name) => requestedFlavorOf(after.servers, name)!))];
  if (flavors.length === 1 && resizedMembers.length === staying.length) return [`flavor to ${flavors[0]}`];
  return flavors.map((flavor) => {
    const members = resizedMembers.filter((name) => requestedFlavorOf(after.servers, name) === flavor);
    return `flavor of ${members.join(", ")} to ${flavor}`;
  });
}

const recoveryClause = ({ after, keys }: Change) =>
  keys.includes("recovery") && after.recovery && `recover from ${after.recovery.from}`;

const placementClauses = (change: Change) =>
  changedPlacementArguments(change.before.servers, change.after.servers, stayingMembers(change)).map(
    (argument) => `change ${argument}`,
  );

const sshKeyClause = ({ before, after }: Change) => isSshKeyChanging(before, after) && "new access.privateKey";

/** Returns the part of the change's title that lists all remaining changed arguments, such as `change version`. */
function otherArgumentsClause(change: Change) {
  const { before, after, keys } = change;
  const covered = ["members", "servers", "replace", "state", "lostAddresses"];
  if (keys.includes("regions")) covered.push("forget");
  if (recoveryClause(change)) covered.push("recovery");
  if (sshKeyClause(change)) covered.push("access");
  const others = changedArgumentNames(
    before,
    after,
    keys.filter((key) => !covered.includes(key)),
  );
  return others.length > 0 && `change ${others.join(", ")}`;
}
