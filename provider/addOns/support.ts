import type { AccountSupport } from "./accounts/support";

/** The interface that a datastore implements to support the optional features. */
export interface AddOnSupport<Options> {
  accounts: AccountSupport<Options>;
}
