import type { dynamic } from "@pulumi/pulumi";
import { changed, type Document, type Raw } from "./document/changes";
import { outputs, parse, type Inputs, type Outputs } from "./document/inputs";
import { plain } from "./document/unknowns";
import { reason } from "./errors";
import type { Member } from "./planning/topology";
import { check as checkDocument } from "./preview/check";
import { needsNoGuest, noteRefresh, refuse } from "./preview/diff";
import { forecast, stepsOfCreation } from "./preview/forecast";
import { converge } from "./run/converge";
import { look } from "./run/refresh";
import { tellOfKeptVolumes } from "./run/volumes";

export { diff } from "./preview/diff";
export {
  check as checkRequirements,
  create as createRequirements,
  update as updateRequirements,
} from "./preview/requirements";

/** The certificate of each cluster that the program has, by its servers. */
const certificates = new Map<string, string>();

function noteCertificate({ members, authority }: Partial<Inputs>): void {
  if (members && authority) certificates.set(serversOf(members), authority.certificate);
}

const serversOf = (members: Member[]): string =>
  members
    .map(({ server }) => server)
    .sort()
    .join();

/**
 * Whether this is the former copy of a resource that `pulumi up --replace` has created again, in this run or in one that
 * was cut after that: other certificates were made for the new one. The cluster itself stays.
 */
function isFormerCopy({ members, authority }: Partial<Outputs>): boolean {
  if (!members || !authority) return false;
  const certificate = certificates.get(serversOf(members));
  return certificate !== undefined && certificate !== authority.certificate;
}

export function check(olds: Raw | undefined, news: Raw): Promise<dynamic.CheckResult> {
  noteCertificate((olds ?? {}) as Partial<Inputs>);
  return checkDocument(olds, news);
}

export async function create(news: Raw): Promise<dynamic.CreateResult> {
  const outs = await converge(news, { steps: stepsOfCreation(news as Document), resuming: false });
  noteCertificate(news as Partial<Inputs>);
  return { id: (news as Document).owner.cluster, outs };
}

export async function update(_id: string, olds: Outputs, news: Raw): Promise<dynamic.UpdateResult> {
  if (needsNoGuest(olds, news, changed(olds, news)))
    return {
      outs: plain({
        ...olds,
        login: undefined,
        ...Object.fromEntries(changed(olds, news).map((key) => [key, undefined])),
        ...news,
      }),
    };
  return { outs: await converge(news, { steps: forecast(olds, news as Document).steps, resuming: false }, olds) };
}

/**
 * Serves `pulumi refresh`: what is seen now. It never throws, and a guest that cannot be reached changes
 * neither `status` nor what was seen of it.
 */
export async function read(id: string, props: Outputs): Promise<dynamic.ReadResult> {
  noteRefresh(id);
  try {
    return { id, props: await look(parse(outputs, props, "state"), props) };
  } catch (error) {
    console.log(`[${id}] refresh could not look: ${reason(error)}`);
    return { id, props };
  }
}

/** Needs no guest: the servers go with it, and draining member after member would only take time. */
export async function remove(_id: string, props: Outputs): Promise<void> {
  if (isFormerCopy(props)) return;
  if (props.deletionProtection)
    refuse(
      `${props.owner.cluster} is protected from deletion: set deletionProtection to false, run \`pulumi up\`, then destroy. ` +
        `If its resource was only given another name, give that \`aliases: [{ name: "${props.owner.cluster}" }]\``,
    );
  tellOfKeptVolumes(props.owner.cluster, props.known);
}
