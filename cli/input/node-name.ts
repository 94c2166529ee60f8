import { InvalidArgumentError } from 'commander';
import type { NodeId } from '../../src/lib/base/flavor.ts';
import { readHostPort } from '../../src/lib/text/read-host-port.ts';

/**
 * A node, or another process of a local cluster, that a user can refer to. Other processes have a name such as `shop-1`
 * instead of a numeric id.
 */
export interface NameableNode {
  readonly id: NodeId | string | undefined;
  /** The node's `host:port`. */
  readonly address: string;
}

/** The accepted forms of a node name, for help pages and errors. */
export const NODE_FORMS = 'n2, 2, or its address such as 10.0.0.2:7401';

/** Parses the name of a node: its id with or without `n`, or its address. Throws InvalidArgumentError. */
export function parseNode(text: string): string {
  const name = text.trim();
  const isNumber = /^n?\d+$/i.test(name);
  if (isNumber ? nodeIdOf(name) !== undefined : readHostPort(name) !== undefined) return name;
  throw new InvalidArgumentError(`It must be a node: ${NODE_FORMS}.`);
}

/** Parses a node id, for contexts in which an address cannot be resolved. Throws InvalidArgumentError. */
export function parseNodeId(text: string): NodeId {
  const id = nodeIdOf(text.trim());
  if (id !== undefined) return id;
  throw new InvalidArgumentError('It must be the id of a node, such as 2 or n2.');
}

/** Reads the id in `2` or `n2`. Returns undefined for anything else. */
export function nodeIdOf(name: string): NodeId | undefined {
  const id = Number(/^n?(\d{1,9})$/i.exec(name)?.[1]);
  return id >= 1 ? id : undefined;
}

/** Finds the nodes with this id, name or address. An address without a port matches all nodes of that host. */
export function nodesNamed<Found extends NameableNode>(
  name: string,
  nodes: readonly Found[],
): readonly Found[] {
  const id = nodeIdOf(name) ?? name;
  const named = nodes.filter((node) => node.id === id);
  const wanted = readHostPort(name);
  if (named.length > 0 || wanted === undefined) return named;
  return nodes.filter(({ address }) => {
    const hostPort = readHostPort(address);
    const isSameHost = hostPort?.host.toLowerCase() === wanted.host.toLowerCase();
    return isSameHost && (wanted.port === undefined || hostPort?.port === wanted.port);
  });
}
