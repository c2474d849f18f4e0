import { entryOf, type AddOnArguments } from "../../document/addOns";
import { hasUnknown, isUnknown } from "../../document/unknowns";
import type { AccountSupport, TextRule } from "./support";

interface Failure {
  property: string;
  reason: string;
}

type Support = AccountSupport<unknown>;
type Arguments = AddOnArguments & { options: Record<string, unknown>; restoreFrom?: unknown };

const failuresOf = (property: string, reasons: (string | false | undefined)[]): Failure[] =>
  reasons.flatMap((reason) => (reason ? [{ property, reason }] : []));

/** Checks the declared databases and users against a datastore's rules. The arguments must match their schemas. */
export function checkAccountArguments(support: Support, args: Arguments): Failure[] {
  const { databases = {}, users = {}, dropDatabases = [] } = args;
  return [
    ...Object.entries(databases).flatMap(([name, { replication }]) =>
      failuresOf("databases", [
        checkName(name, support.rules.database, support.reserved.databases),
        replication !== undefined && !support.hasReplication && "cannot have `replication`, except in Cassandra",
      ]),
    ),
    ...Object.keys(users).flatMap((name) => checkUser(support, args, name)),
    ...dropDatabases.flatMap((name) =>
      failuresOf("dropDatabases", [
        support.databases === "prefixes" && "cannot be set, because this datastore has only prefixes of keys",
        args.restoreFrom !== undefined &&
          "cannot be set together with `restoreFrom`, because it would delete restored data. Remove one of the two",
        checkName(name, support.rules.database, support.reserved.databases),
        Object.hasOwn(databases, name) && `cannot list ${name}, which is also in \`databases\`. Remove one of the two`,
      ]),
    ),
  ];
}

function checkName(name: string, { pattern, description }: TextRule, reserved: string[]): string | undefined {
  const quoted = JSON.stringify(name);
  if (reserved.includes(name.toLowerCase()))
    return `cannot have the name ${quoted}, because the database or this package uses it. Choose another name`;
  // Pulumi drops properties with this prefix.
  if (name.startsWith("__")) return `cannot have the name ${quoted}, because it begins with two underscores`;
  return pattern.test(name) ? undefined : `cannot have the name ${quoted}. A name must have ${description}`;
}

function checkUser(support: Support, args: Arguments, name: string): Failure[] {
  const undeclared = Object.keys(args.users![name]!.access ?? {}).filter(
    (database) => !Object.hasOwn(args.databases ?? {}, database),
  );
  return [
    ...failuresOf("users", [checkName(name, support.rules.user, support.reserved.users)]),
    ...failuresOf(`users.${name}.access`, [
      undeclared.length > 0 && `must name only declared databases. Add ${undeclared.join(", ")} to \`databases\``,
    ]),
    ...checkPasswords(support, args, name),
  ];
}

function checkPasswords(support: Support, { userPasswords, options }: Arguments, name: string): Failure[] {
  const given = isUnknown(userPasswords) ? undefined : entryOf(userPasswords, name);
  if (given === undefined || hasUnknown(given)) return [];
  const { password, formerPasswords = [] } = given;
  const [rule, most] = [support.rules.password, support.maxFormerPasswords(options)];
  return [
    ...failuresOf(`users.${name}.password`, [
      password !== undefined && rule && !rule.pattern.test(password) && `must have ${rule.description}`,
    ]),
    ...failuresOf(`users.${name}.formerPasswords`, [
      formerPasswords.length > most && describeLimit(most),
      formerPasswords.length > 0 && password === undefined && "cannot be set without a new `password`",
      new Set([password, ...formerPasswords]).size <= formerPasswords.length &&
        "must not repeat a password or include the current one. Remove the duplicate",
    ]),
  ];
}

const describeLimit = (most: number): string =>
  most === 0
    ? "cannot be set, because this datastore keeps one password for each user. Add a second user instead, and remove the first once clients have switched"
    : `must list at most ${most}. Remove the passwords that clients no longer use`;
