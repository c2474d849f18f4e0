import { randomBytes } from "node:crypto";
import type { dynamic } from "@pulumi/pulumi";
import { checkAccountArguments } from "../addOns/accounts/validate";
import { checkModules } from "../addOns/modules/validate";
import { datastoreByName } from "../datastores";
import { addOnArgumentShape, entryOf, type AddOnInputs } from "../document/addOns";
import type { InputsForPlanning, RawProperties } from "../document/changes";
import { isUnknown } from "../document/unknowns";
import { newAuthority, newLeafCertificate } from "../security/certificates";
import { validateKnownValues } from "./knownValues";

/** Validates the arguments of the optional features, as far as their values are known. */
export function validateAddOnArguments(news: RawProperties): dynamic.CheckFailure[] {
  const failures = validateKnownValues(addOnArgumentShape, news);
  if (failures.length > 0) return failures;
  const document = news as InputsForPlanning;
  return [
    ...checkAccountArguments(datastoreByName(document.datastore).addOns.accounts, document),
    ...checkModules(document),
  ];
}

/** Returns the secrets that the optional features need. Each keeps its value while its feature is in use. */
export async function generateAddOnInputs(before: AddOnInputs | undefined, news: AddOnInputs): Promise<AddOnInputs> {
  return {
    ...(news.users && { currentPasswords: currentPasswordsOf(before, news) }),
    ...(news.metrics && { metricsKeys: before?.metricsKeys ?? (await newMetricsKeys()) }),
  };
}

async function newMetricsKeys(): Promise<AddOnInputs["metricsKeys"]> {
  const authority = await newAuthority("metrics");
  return { authority, scraper: await newLeafCertificate(authority, "prometheus", "127.0.0.1") };
}

function currentPasswordsOf(before: AddOnInputs | undefined, { users, userPasswords }: AddOnInputs) {
  if (isUnknown(userPasswords)) return userPasswords as Record<string, never>;
  const passwordOf = (name: string) =>
    entryOf(userPasswords, name)?.password ??
    entryOf(before?.currentPasswords, name) ??
    randomBytes(18).toString("base64url");
  return Object.fromEntries(Object.keys(users!).map((name) => [name, passwordOf(name)]));
}
