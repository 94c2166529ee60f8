import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';

/** The values of `--host` that stand for all interfaces. `*` is the one that `wildcardAddress` chooses. */
export const WILDCARD_HOSTS: readonly string[] = ['0.0.0.0', '::', '*'];

const LINK_LOCAL = /^(?:169\.254\.|fe80:)/i;

/** Returns the address for listening on all interfaces: `::` if only IPv6 addresses are routable, or else `0.0.0.0`. */
export function wildcardAddress(
  interfaces: readonly Pick<NetworkInterfaceInfo, 'address' | 'family' | 'internal'>[] = Object.values(
    networkInterfaces(),
  ).flatMap((each) => each ?? []),
): string {
  const routable = interfaces.filter(({ address, internal }) => !internal && !LINK_LOCAL.test(address));
  return routable.length > 0 && routable.every(({ family }) => family === 'IPv6') ? '::' : '0.0.0.0';
}

/** Parses an address to listen on, in which `*` stands for `wildcardAddress`. */
export function parseListenHost(text: string): string {
  return text === '*' ? wildcardAddress() : text;
}
