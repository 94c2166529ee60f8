import { isIP } from 'node:net';
import { AddressList } from '../../../routing/filters/address-list.ts';

export interface ClientAddress {
  readonly address: string;
  readonly isKnown: boolean;
}

/** The proxies in front of the gateway whose forwarding headers are trusted. */
export class TrustedProxies {
  readonly #list: AddressList;

  /** @param networks - addresses and networks, such as `10.0.0.0/8` */
  constructor(networks: readonly string[]) {
    this.#list = new AddressList(networks);
  }

  has(address: string): boolean {
    return this.#list.has(address);
  }

  /**
   * Returns the client's address: the rightmost one in the forwarding chain that is not a trusted proxy.
   * Entries further left may be spoofed. If that entry is no address, the client is unknown, and its proxy stands in.
   *
   * @param peer - remote address of the connection
   * @param forwardedFor - `X-Forwarded-For` as received
   */
  clientOf(peer: string, forwardedFor: string | undefined): ClientAddress {
    let nearest = peer;
    const others = forwardedFor === undefined ? [] : forwardedFor.split(',');
    while (others.length > 0 && this.has(nearest)) {
      const next = addressIn((others.pop() ?? '').trim());
      if (isIP(next) === 0) return { address: nearest, isKnown: false };
      nearest = next;
    }
    return { address: nearest, isKnown: true };
  }
}

/** Unwraps an IPv4-mapped IPv6 address. */
export function plainAddress(address: string): string {
  if (!address.startsWith('::ffff:')) return address;
  const inside = address.slice('::ffff:'.length);
  return isIP(inside) === 4 ? inside : address;
}

/** Returns the address in an `X-Forwarded-For` entry, without the port that some proxies add. */
function addressIn(entry: string): string {
  const [, inBrackets, beforePort] = /^(?:\[([^\]]*)\]|([^:]*))(?::\d*)?$/.exec(entry) ?? [];
  return plainAddress(inBrackets ?? beforePort ?? entry);
}
