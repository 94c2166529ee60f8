import { isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { errorMessage } from '../../lib/base/errors.ts';
import { OperationError } from '../../lib/base/operation-error.ts';
import { formatHostPort } from '../../lib/text/format-host-port.ts';
import { isLoopback } from '../../lib/text/is-loopback.ts';
import { splitList } from '../../lib/text/split-list.ts';
import { parseHostPort } from '../../service/registry/reachable-address.ts';

/** Name of a cluster that is formed from a list of hosts, unless it is given one. */
export const DEFAULT_CLUSTER_ID = 'kvorum';

/** Default port for a host that is given without one. */
export const NODE_PORT = 7_401;
const PORT_MAX = 65_535;

/** A host's name and addresses, as seen by the host itself. */
export interface LocalHostInfo {
  readonly name: string;
  readonly addresses: readonly string[];
  /** Resolves a name to its addresses; returns an empty list if it currently has none. */
  readonly lookup: (name: string) => Promise<readonly string[]>;
}

/** Parses a list such as `10.0.0.1, kv2.example.org:7402` into `host:port` entries. Throws OperationError. */
export function parseHosts(text: string): readonly string[] {
  const addresses = splitList(text).map(parseHost);
  if (addresses.length === 0) throw new OperationError('BAD_USAGE', 'It names no host.');
  const twice = addresses.find((address, at) => addresses.indexOf(address) < at);
  if (twice !== undefined) throw new OperationError('BAD_USAGE', `It names ${twice} twice.`);
  return addresses;
}

function parseHost(text: string): string {
  try {
    if (text.includes('/')) throw new TypeError(`${text}: a host is a name or an address, without a \`/\``);
    const { address, port } = parseHostPort(text, NODE_PORT);
    if (port < 1 || port > PORT_MAX)
      throw new TypeError(`${text}: the port must be a number from 1 to ${PORT_MAX}`);
    return formatHostPort(address.toLowerCase(), port);
  } catch (error) {
    throw new OperationError('BAD_USAGE', errorMessage(error));
  }
}

/** Returns the host part of `host:port`, without IPv6 brackets. */
export function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':')).replaceAll(/[[\]]/g, '');
}

/** Describes the host that runs this process. */
export function localHostInfo(): LocalHostInfo {
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  return {
    name: hostname(),
    addresses: addresses.map(({ address }) => address),
    lookup: async (name) => {
      const { lookup } = await import('node:dns/promises');
      const found = await lookup(name, { all: true }).catch(() => []);
      return found.map(({ address }) => address);
    },
  };
}

/**
 * Returns the entries of `hosts` that refer to this host. IP addresses and the host's own name are recognised
 * immediately. Other names are resolved by DNS, and may only resolve later.
 */
export async function findLocalHosts(
  hosts: readonly string[],
  { name, addresses, lookup }: LocalHostInfo,
): Promise<readonly string[]> {
  const isLocalAddress = (address: string): boolean => isLoopback(address) || addresses.includes(address);
  const known = hosts.filter((host) => (isIP(host) > 0 ? isLocalAddress(host) : isSameName(host, name)));
  if (known.length > 0) return known;
  const found = await Promise.all(
    hosts.map(async (host) => isIP(host) === 0 && (await lookup(host)).some(isLocalAddress)),
  );
  return hosts.filter((_, at) => found[at] === true);
}

/** Whether two host names refer to the same host. Either name may omit the domain, as with `kv1` and `kv1.example.org`. */
function isSameName(one: string, other: string): boolean {
  const first = one.toLowerCase();
  const second = other.toLowerCase();
  return (
    first === 'localhost' ||
    first === second ||
    first.startsWith(`${second}.`) ||
    second.startsWith(`${first}.`)
  );
}
