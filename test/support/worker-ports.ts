/** Test ports on 127.0.0.1. All are below the ephemeral port range. */

import { randomInt } from 'node:crypto';

interface PortRange {
  readonly first: number;
  readonly count: number;
}

/** Number of workers that can have ports of their own. */
export const WORKERS_MAX = 8;
/** Workers are numbered from 1. The first range is for programs that run without vitest. */
const PROCESSES = WORKERS_MAX + 1;

/** Ports for local clusters, which need several consecutive ports. */
const CLUSTER_PORT_RANGE: PortRange = { first: 20_000, count: 10_000 };
/** Maximum number of ports that a local cluster uses, including its shop and gateways. */
const PORTS_PER_CLUSTER = 50;

/**
 * Returns the part of a port range that is reserved for this process. Otherwise it could take the port of a node that
 * another process has temporarily stopped.
 */
export function workerPorts({ first, count }: PortRange): PortRange {
  const share = Math.floor(count / PROCESSES);
  return { first: first + share * (Number(process.env['VITEST_POOL_ID'] ?? 0) % PROCESSES), count: share };
}

/** Returns the first port for a local cluster. */
export function clusterPort(): number {
  const { first, count } = workerPorts(CLUSTER_PORT_RANGE);
  return first + randomInt(count - PORTS_PER_CLUSTER);
}
