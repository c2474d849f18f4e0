import { doesNotMatch, match } from "node:assert/strict";
import { join } from "node:path";
import execa from "execa";

/** A table of rules.toml. */
export interface Rule {
  when: string;
  says: string;
  words: string;
  page?: string;
  scene?: string;
  try?: string;
  sql?: string;
}

interface Rules {
  pages: Record<string, string>;
  rule: Record<string, Rule>;
}

const toJson = "import json, sys, tomllib; print(json.dumps(tomllib.load(open(sys.argv[1], 'rb'))))";
let read: Rules | undefined;

export function rules(): Rules {
  return (read ??= JSON.parse(execa.sync("python3", ["-c", toJson, join(__dirname, "rules.toml")]).stdout) as Rules);
}

/** Asserts that a command printed the message of this rule, and not as part of a crash. */
export function breaks(name: string, { stdout, stderr }: { stdout: string; stderr: string }): void {
  const parts = rules().rule[name]!.says.split(/\{\w+\}/);
  doesNotMatch(`${stdout}\n${stderr}`, /Traceback/);
  match(`${stdout}\n${stderr}`, new RegExp(parts.map((part) => part.replace(/\W/g, "\\$&")).join(".+")));
}
