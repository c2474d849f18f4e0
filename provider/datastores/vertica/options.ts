import { z } from "zod";
import { must, restartTrigger } from "../options";

/** Why the package refuses a configuration parameter. */
const refused: [RegExp, string][] = [
  [
    /^(AWS|GCS|Azure|S3|Communal|Depot|UseDepot|EnableDepot|CatalogSync|Subcluster)/i,
    "is for Eon mode or its object storage: leave it out; the package runs Enterprise mode only",
  ],
  [
    /^(EncryptSpreadComm|DataSSLParams|EnableSSL|SSL.*)$/i,
    "is set by the package itself: leave it out; the cluster has an authority and certificates of its own",
  ],
];

const whyRefused = (name: string): string | undefined => refused.find(([pattern]) => pattern.test(name))?.[1];

const parameters = z.record(
  z
    .string()
    .regex(/^[A-Za-z]\w{0,79}$/, { error: "is not the name of a configuration parameter, such as MaxClientSessions" })
    .refine((name) => whyRefused(name) === undefined, { error: ({ input }) => whyRefused(String(input)) }),
  z.union([z.string().regex(/^[^\n\t]*$/), z.number().int()], must("a whole number or a line of text; 1 is true")),
  must("an object with the names of configuration parameters for keys"),
);

const release = must('the release of the package, such as "24.4.0-0": `dpkg-deb --field FILE Version` prints it');
const place = must("the path of a .deb on the image, or its http(s) address");

export const options = z.strictObject({
  restartTrigger,
  version: z.string(release).regex(/^\d+\.\d+\.\d+-\d+$/, release),
  deb: z.string(place).regex(/^(\/|https?:\/\/)[^\s$%]\S*$/, place),
  sha256: z
    .string()
    .regex(/^[0-9a-f]{64}$/, must("the 64 hex digits that `sha256sum` prints of the .deb"))
    .optional(),
  license: z.string(must("the text of a licence file")).min(1, must("the text of a licence file")).optional(),
  kSafety: z.literal([0, 1, 2], must("0, 1 or 2")),
  configuration: parameters.default({}),
  memberConfiguration: z.record(z.string(), parameters, must("an object with members' names for keys")).default({}),
});
export type Options = z.infer<typeof options>;
