import { readFileSync } from "node:fs";
import { join } from "node:path";
import { goBuild } from "../go";
import type { Progress } from "../progress";

const packages: Record<string, string> = {
  pulumi: "github.com/pulumi/pulumi/pkg/v3/cmd/pulumi",
  "pulumi-resource-openstack": "./pulumi-resource-openstack",
};
const moduleVersion = (module: string) =>
  new RegExp(`\\s${module} v(\\S+)`).exec(readFileSync(join(__dirname, "go.mod"), "utf8"))![1]!;

/** Builds the named engine programs, which share one Go module, and returns the folder that contains them. */
export function buildEnginePrograms(names: string[], progress: Progress): Promise<string> {
  return goBuild(
    {
      cache: "engine",
      module: __dirname,
      packages: Object.fromEntries(names.map((name) => [name, packages[name]!])),
      files: ["go.mod", "go.sum", "pulumi-resource-openstack/main.go"],
      linkerFlags: `-s -w -X github.com/pulumi/pulumi/sdk/v3/go/common/version.Version=v${moduleVersion("github.com/pulumi/pulumi/pkg/v3")}`,
    },
    progress,
  );
}
