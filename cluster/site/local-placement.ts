import { StoreError } from '../../src/lib/base/errors.ts';
import { hostOf, type LocalHostInfo, findLocalHosts } from '../../src/operations/node/hosts.ts';

/** This host and its nodes, as written in the site's configuration file. */
export interface LocalPlacement {
  readonly host: string;
  /** Nodes that run here, as `host:port`. */
  readonly nodes: readonly string[];
}

/**
 * Finds this host among the hosts of a site; undefined if it is not one of them yet.
 *
 * @param nodes - `host:port` of all nodes
 * @param others - further hosts, which run no node
 * @throws StoreError CONFIG_INVALID if this host is listed under several names
 */
export async function findLocalPlacement(
  nodes: readonly string[],
  others: readonly string[],
  machine: LocalHostInfo,
): Promise<LocalPlacement | undefined> {
  const hosts = [...new Set([...nodes.map(hostOf), ...others])];
  const [host, another] = await findLocalHosts(hosts, machine);
  if (host === undefined) return undefined;
  if (another !== undefined) {
    throw new StoreError('CONFIG_INVALID', `${host} and ${another} both refer to this host`, {
      advice: `Choose one, as in \`--host ${host}\`.`,
    });
  }
  return placementOf(host, nodes);
}

/**
 * Returns what runs on the host given by `--host`. A name with a port selects one of several nodes on that host.
 *
 * @throws StoreError CONFIG_INVALID if the site has no such host
 */
export function namedPlacement(
  name: string,
  nodes: readonly string[],
  others: readonly string[],
): LocalPlacement {
  const host = name.toLowerCase();
  const hosts = [...new Set([...nodes.map(hostOf), ...others])];
  if (hosts.length === 0 || hosts.includes(host)) return placementOf(host, nodes);
  if (nodes.includes(host)) return { host: hostOf(host), nodes: [host] };
  throw new StoreError('CONFIG_INVALID', `${JSON.stringify(name)} is not one of the hosts in the file`, {
    advice: `Name one of them with \`--host\` or KVORUM_HOST: ${hosts.join(', ')}.`,
  });
}

function placementOf(host: string, nodes: readonly string[]): LocalPlacement {
  return { host, nodes: nodes.filter((node) => hostOf(node) === host) };
}
