import { z } from "zod";
import { matching, must, object } from "./schemas";

const line = matching(/^\P{Cc}+$/u, "text without control characters");
const port = must("a port, 1 to 65535");

/** The server from which the command `move-in` copies. */
export const moveSourceSchema = object({
  host: matching(/^[\w.:-]+$/, "a host name or an IP address"),
  port: z.number(port).int(port).min(1, port).max(65_535, port).optional(),
  user: line,
  password: line,
  caCertificate: matching(/-----BEGIN CERTIFICATE-----/, "a certificate in PEM form").optional(),
});
export type MoveSource = z.infer<typeof moveSourceSchema>;
