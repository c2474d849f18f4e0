import { BlockList, isIP } from "node:net";
import type { Environment } from "./settings";

/**
 * Returns the proxy that the OpenStack plugin would use for a URL, according to HTTPS_PROXY, HTTP_PROXY and NO_PROXY in
 * upper or lower case. Loopback addresses are never proxied.
 */
export function proxyForUrl(address: string, environment: Environment): string | undefined {
  const { protocol, hostname, port } = new URL(address);
  const variable = protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY";
  const configured = readVariable(variable, environment);
  const proxy =
    configured &&
    [configured, `http://${configured}`].find(
      (candidate) => /^[^:/]+:\/\/./.test(candidate) && URL.canParse(candidate),
    );
  const host = hostname.replace(/^\[|\]$/g, "");
  if (!proxy || host === "localhost" || isInNetworks(["127.0.0.0/8", "::1/128"], host)) return undefined;
  const rules = readVariable("NO_PROXY", environment)
    .toLowerCase()
    .split(",")
    .map((rule) => rule.trim())
    .filter(Boolean);
  return rules.some((rule) => ruleMatches(rule, host, port || (protocol === "https:" ? "443" : "80")))
    ? undefined
    : proxy;
}

const readVariable = (name: string, environment: Environment): string =>
  environment[name] || environment[name.toLowerCase()] || "";

/**
 * Checks whether a NO_PROXY rule matches a host. A rule is `*`, a CIDR network, an IP address or a domain. An address
 * or a domain may include a port.
 */
function ruleMatches(rule: string, host: string, port: string): boolean {
  if (rule === "*" || isInNetworks([rule], host)) return true;
  const [, inBrackets, plain, rulePort] = /^(?:\[(.+)\]|([^:]+)):(\d*)$/.exec(rule) ?? [];
  const name = inBrackets ?? plain ?? rule;
  if (rulePort && rulePort !== port) return false;
  if (isIP(host)) return isIP(name) > 0 && isInNetworks([`${name}/${isIP(name) === 4 ? 32 : 128}`], host);
  return isInDomain(host, name.replace(/^\*(?=\.)/, ""));
}

/** Checks whether a host is a domain or one of its subdomains. A domain with a leading dot matches only subdomains. */
const isInDomain = (host: string, domain: string): boolean =>
  domain.startsWith(".") ? host.endsWith(domain) : host === domain || host.endsWith(`.${domain}`);

/** Checks whether a host is an IP address in one of these networks. Host names and invalid networks never match. */
function isInNetworks(networks: string[], host: string): boolean {
  const list = new BlockList();
  for (const network of networks) {
    const [, address = "", bits] = /^([^/]+)\/(\d+)$/.exec(network) ?? [];
    const family = isIP(address);
    if (family > 0 && Number(bits) <= (family === 4 ? 32 : 128))
      list.addSubnet(address, Number(bits), family === 4 ? "ipv4" : "ipv6");
  }
  return isIP(host) > 0 && list.check(host, isIP(host) === 4 ? "ipv4" : "ipv6");
}
