import execa from "execa";

/** This machine's apt settings for Debian 12, which the devcloud and its guests reuse. */
export interface Mirror {
  /** Lines of a sources.list. */
  sources: string[];
  /** The download settings from apt.conf: proxies, retries and date checks. */
  fetching: string[];
  proxy?: string;
}

const defaultSources = [
  "deb http://deb.debian.org/debian bookworm main",
  "deb http://deb.debian.org/debian bookworm-updates main",
  "deb http://deb.debian.org/debian-security bookworm-security main",
];

/** Reads apt's configuration. Falls back to Debian's public mirror if this machine runs another release. */
export async function detectMirror(): Promise<Mirror> {
  const targets = ["indextargets", "--format", "deb $(REPO_URI) $(RELEASE) $(COMPONENT)", "Created-By: Packages"];
  const { stdout: lines } = await execa("apt-get", targets, { reject: false });
  const sources = (lines ?? "").split("\n").filter((line) => / bookworm(-updates|-security)? main$/.test(line));
  const { stdout: settings } = await execa("apt-config", ["dump", "--no-empty", "Acquire"], { reject: false });
  const fetching = (settings ?? "").split("\n").filter((line) => /^Acquire::(https?|Check|Retries|Force)/.test(line));
  const configured = fetching.map((line) => /^Acquire::http::Proxy "(.+)";$/.exec(line)?.[1]).find(Boolean);
  const proxy = configured ?? process.env["http_proxy"];
  const hasMainSource = sources.some((line) => line.endsWith("bookworm main"));
  return { sources: hasMainSource ? sources : defaultSources, fetching, ...(proxy ? { proxy } : {}) };
}
