import type { Options } from "../options";

type ProviderOption = [name: string, value: string];

/** Adds the provider options that the cluster's other arguments imply. The user's own values take precedence. */
export function withImpliedProviderOptions(given: ProviderOption[], { hasEndpoint }: Options): ProviderOption[] {
  // While a member joins, the cluster commits nothing for up to two and a half of these periods. The default is 1 s.
  const implied: ProviderOption[] = hasEndpoint ? [["evs.join_retrans_period", "PT0.25S"]] : [];
  return [...implied.filter(([name]) => !given.some(([key]) => key === name)), ...given];
}
