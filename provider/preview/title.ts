import type { Document } from "../document/changes";
import { movedArguments } from "../document/moves";
import { flavorOf, imageOf, rebuilt, resized } from "../document/servers";
import { newSizeOf } from "../document/volumes";
import { names } from "../planning/spec";
import { changesKey } from "../security/keys";
import { madeAgain } from "./storedPlan";
import { argumentsOf } from "./words";

interface Change {
  before: Document;
  after: Document;
  /** The properties that differ. */
  keys: string[];
}

/** Returns the title that summarises a change in the preview, such as `members 3 to 5, flavor to m1.large`. */
export function titleOf(before: Document, after: Document, keys: string[]): string {
  const change = { before, after, keys };
  const clauses = [
    newState(change),
    membership(change),
    largerVolumes(change),
    replacedMembers(change),
    newImage(change),
    ...newFlavors(change),
    recovery(change),
    ...movedMembers(change),
    newKey(change),
    otherArguments(change),
  ];
  return clauses.filter(Boolean).join(", ") || `change ${keys.join(", ")}`;
}

const staying = ({ before, after }: Change) => names(before).filter((name) => names(after).includes(name));

const newState = ({ after, keys }: Change) => keys.includes("state") && (after.state === "stopped" ? "stop" : "start");

function membership({ before, after }: Change) {
  const [was, wanted] = [names(before), names(after)];
  if (was.length !== wanted.length) return `members ${was.length} to ${wanted.length}`;
  const gone = was.filter((name) => !wanted.includes(name));
  const come = wanted.filter((name) => !was.includes(name));
  return gone.length > 0 && `${come.join(", ")} for ${gone.join(", ")}`;
}

function largerVolumes({ before, after }: Change) {
  const sizes = new Set(names(after).flatMap((name) => newSizeOf(before.servers, after.servers, name) ?? []));
  return sizes.size > 0 && `volumes to ${[...sizes].join(" and ")} GiB`;
}

function replacedMembers({ before, after }: Change) {
  const replaced = madeAgain(before.members, after);
  return replaced.length > 0 && `replace ${replaced.join(", ")}`;
}

const newImage = (change: Change) =>
  rebuilt(change.before.servers, change.after.servers, staying(change)).length > 0 &&
  `image to ${imageOf(change.after.servers)}`;

/** Returns one clause for each new flavor. A clause names its members unless all members get that flavor. */
function newFlavors(change: Change): string[] {
  const { before, after } = change;
  const stay = staying(change);
  const resizedMembers = resized(before.servers, after.servers, stay);
  const flavors = [...new Set(resizedMembers.map((name) => flavorOf(after.servers, name)!))];
  if (flavors.length === 1 && resizedMembers.length === stay.length) return [`flavor to ${flavors[0]}`];
  return flavors.map((flavor) => {
    const members = resizedMembers.filter((name) => flavorOf(after.servers, name) === flavor);
    return `flavor of ${members.join(", ")} to ${flavor}`;
  });
}

const recovery = ({ after, keys }: Change) =>
  keys.includes("recovery") && after.recovery && `recover from ${after.recovery.from}`;

const movedMembers = (change: Change) =>
  movedArguments(change.before.servers, change.after.servers, staying(change)).map((argument) => `change ${argument}`);

const newKey = ({ before, after }: Change) => changesKey(before, after) && "new access.privateKey";

/** Returns a clause for the changed arguments that no other clause covers. */
function otherArguments(change: Change) {
  const { before, after, keys } = change;
  const said = ["members", "servers", "replace", "state"];
  if (recovery(change)) said.push("recovery");
  if (newKey(change)) said.push("access");
  const others = argumentsOf(
    before,
    after,
    keys.filter((key) => !said.includes(key)),
  );
  return others.length > 0 && `change ${others.join(", ")}`;
}
