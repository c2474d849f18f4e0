import { z } from "zod";

/** Returns the zod error option with the message "must be …". */
export const mustBe = (description: string): { error: string } => ({ error: `must be ${description}` });

/** The schema of `restartTrigger`, which all datastores accept. Changing its value restarts the members. */
export const restartTrigger: z.ZodOptional<z.ZodString> = z
  .string(mustBe("a string. Changing it restarts the members, one at a time"))
  .optional();

/** The schema of `upgradeTrigger`. Changing its value upgrades the database packages. */
export const upgradeTrigger: z.ZodOptional<z.ZodString> = z
  .string(mustBe("a string. Changing it upgrades the database packages to their latest release, one member at a time"))
  .optional();

/** The schema of `packages`: an apt source for the database, for use instead of the image's own sources. */
export const packageSourceSchema = z
  .strictObject(
    {
      source: z.string().regex(/^deb\s+\S/, mustBe("an apt source line, such as deb https://… bookworm main")),
      key: z
        .string()
        .regex(/^https:\/\/|BEGIN PGP PUBLIC KEY BLOCK/, mustBe("an ASCII-armored public key, or its https URL")),
    },
    mustBe("an object with source and key"),
  )
  .optional();

/** Returns the schema of a major version. `example` appears in its error message. */
export function majorVersionSchema(example: string): z.ZodOptional<z.ZodString> {
  const message = mustBe(
    `a major version such as "${example}", as a string. Omit it to use the version that the image's package sources offer`,
  );
  return z
    .string(message)
    .regex(/^\d+\.\d+$/, message)
    .optional();
}
