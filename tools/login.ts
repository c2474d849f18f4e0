import { join } from "node:path";
import { goBuild } from "./go";
import type { Progress } from "./progress";

/** Builds a program that authenticates with the official OpenStack plugin's own code, and returns its path. */
export async function buildPluginLogin(progress: Progress): Promise<string> {
  const folder = await goBuild(
    {
      cache: "login",
      module: join(__dirname, "engine"),
      packages: { login: "./login" },
      files: ["go.mod", "go.sum", "login/main.go"],
      linkerFlags: "-s -w",
    },
    progress,
  );
  return join(folder, "login");
}
