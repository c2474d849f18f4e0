import { z } from "zod";
import { mustBeMessage, restartTriggerSchema, tuningSchema } from "../options";

/** Patterns of the configuration parameters that users may not set, each with its error message. */
const forbiddenParameters: [RegExp, string][] = [
  [
    /^(AWS|GCS|Azure|S3|Communal|Depot|UseDepot|EnableDepot|CatalogSync|Subcluster)/i,
    "cannot be set, because it is for Eon mode or object storage and this package supports only Enterprise mode. Remove it",
  ],
  [
    /^(EncryptSpreadComm|DataSSLParams|EnableSSL|SSL.*|(Server|Internode)TLSConfig)$/i,
    "cannot be set, because this package manages TLS with the cluster's own CA and certificates. Remove it",
  ],
];

const forbiddenReason = (name: string): string | undefined =>
  forbiddenParameters.find(([pattern]) => pattern.test(name))?.[1];

const parameters = z.record(
  z
    .string()
    .regex(/^[A-Za-z]\w{0,79}$/, { error: "must be the name of a configuration parameter, such as MaxClientSessions" })
    .refine((name) => forbiddenReason(name) === undefined, { error: ({ input }) => forbiddenReason(String(input)) }),
  z.union(
    [z.string().regex(/^[^\n\t]*$/), z.number().int()],
    mustBeMessage("an integer or a single-line string (use 1 for true)"),
  ),
  mustBeMessage("an object keyed by configuration parameter name"),
);

const releaseError = mustBeMessage(
  'the package release as printed by `dpkg-deb --field FILE Version`, such as "24.4.0-0"',
);
const locationError = mustBeMessage("the path of a .deb on the image, or its http(s) URL");

export const optionsSchema = z.strictObject({
  restartTrigger: restartTriggerSchema,
  tuning: tuningSchema,
  version: z.string(releaseError).regex(/^\d+\.\d+\.\d+-\d+$/, releaseError),
  deb: z.string(locationError).regex(/^(\/|https?:\/\/)[^\s$%]\S*$/, locationError),
  sha256: z
    .string()
    .regex(/^[0-9a-f]{64}$/, mustBeMessage("the 64 hex digits that `sha256sum` prints for the .deb"))
    .optional(),
  license: z
    .string(mustBeMessage("the text of a licence file"))
    .min(1, mustBeMessage("the text of a licence file"))
    .optional(),
  kSafety: z.literal([0, 1, 2], mustBeMessage("0, 1 or 2")),
  configuration: parameters.default({}),
  memberConfiguration: z.record(z.string(), parameters, mustBeMessage("an object keyed by member name")).default({}),
});
export type Options = z.infer<typeof optionsSchema>;
