import { z } from "zod";

/** Returns the zod error option with the message "must be …". */
export const must = (description: string): { error: string } => ({ error: `must be ${description}` });

/** The schema of `restartTrigger`, which all datastores accept. Changing its value restarts the members. */
export const restartTrigger: z.ZodOptional<z.ZodString> = z
  .string(must("a string. Changing it restarts the members, one at a time"))
  .optional();

/** The schema of `upgradeTrigger`. Changing its value upgrades the database packages. */
export const upgradeTrigger: z.ZodOptional<z.ZodString> = z
  .string(must("a string. Changing it upgrades the database packages to their latest release, one member at a time"))
  .optional();

/** The schema of `packages`: an apt source for the database, for use instead of the image's own sources. */
export const packages = z
  .strictObject(
    {
      source: z.string().regex(/^deb\s+\S/, must("an apt source line, such as deb https://… bookworm main")),
      key: z
        .string()
        .regex(/^https:\/\/|BEGIN PGP PUBLIC KEY BLOCK/, must("an ASCII-armored public key, or its https URL")),
    },
    must("an object with source and key"),
  )
  .optional();

/** Returns the schema of a major version. `example` appears in its error message. */
export function majorVersion(example: string): z.ZodOptional<z.ZodString> {
  const message = must(
    `a major version such as "${example}", as a string. Omit it to use the version that the image's package sources offer`,
  );
  return z
    .string(message)
    .regex(/^\d+\.\d+$/, message)
    .optional();
}
