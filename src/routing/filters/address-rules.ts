import { AddressList } from './address-list.ts';

/** Allowlist and denylist of the client addresses that may call a route. */
export class AddressRules {
  /** Allowed addresses and networks; undefined allows all that are not denied. */
  readonly allow: readonly string[] | undefined;
  readonly deny: readonly string[];
  readonly #allowed: AddressList;
  readonly #denied: AddressList;

  constructor(allow: readonly string[] | undefined, deny: readonly string[]) {
    this.allow = allow;
    this.deny = deny;
    this.#allowed = new AddressList(allow ?? []);
    this.#denied = new AddressList(deny);
  }

  /** Whether an address is allowed. The denylist takes precedence over the allowlist. */
  admits(address: string): boolean {
    return !this.#denied.has(address) && (this.allow === undefined || this.#allowed.has(address));
  }
}
