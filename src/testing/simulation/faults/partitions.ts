/**
 * Simulated runs that together cover every shape of network partition. Each run has one long partition, during which
 * clients keep sending requests.
 */

import type { NodeId } from '../../../lib/base/flavor.ts';
import { SeededRandom } from '../../../lib/base/seeded-random.ts';
import { execute, builtInSubject, type RunResult } from '../run.ts';
import { quietSwarm } from '../schedule.ts';
import { type NodeLink, linksAcross, linksBetween, linksWhere } from './links.ts';

export interface PartitionOptions {
  readonly seed: number;
  readonly nodes: number;
  /** Links to cut for 40 election timeouts. During that time, a fully connected quorum must make progress. */
  readonly links: readonly NodeLink[];
}

const TIMEOUTS = 40;
const REQUEST_INTERVAL_MS = 300;

/** Runs a cluster, cuts the links, restores them, and checks the result. */
export function runPartition({ seed, nodes, links }: PartitionOptions): RunResult {
  const swarm = quietSwarm({ nodes });
  const subject = builtInSubject(swarm);
  const random = new SeededRandom(seed);
  const timeoutMs = swarm.electionTicksMax * swarm.tickMs;
  return execute({ seed }, swarm, subject, (world) => {
    world.run(3 * timeoutMs);
    world.perform({ kind: 'partition', links, lastsMs: TIMEOUTS * timeoutMs });
    for (let ms = 0; ms < TIMEOUTS * timeoutMs; ms += REQUEST_INTERVAL_MS) {
      const client = random.pick(world.clients);
      const workload = random.pick(subject.workloads);
      if (!client.overloaded) workload.next(random, (call, done) => client.submit(call, done));
      world.run(REQUEST_INTERVAL_MS);
    }
  });
}

function idsOf(nodes: number): readonly NodeId[] {
  return Array.from({ length: nodes }, (_, at) => at + 1);
}

/** All ways to split the nodes into two sides. */
export function symmetricSplits(nodes: number): readonly (readonly NodeLink[])[] {
  const ids = idsOf(nodes);
  const splits: (readonly NodeLink[])[] = [];
  // The last node is never in `side`, so that no split is generated twice.
  for (let side = 1; side < 2 ** (nodes - 1); side++) {
    splits.push(linksAcross(ids, new Set(ids.filter((_, at) => (side & (1 << at)) !== 0))));
  }
  return splits;
}

/** Returns one partition for each direction of each link. */
export function singleLinks(nodes: number): readonly (readonly NodeLink[])[] {
  return linksWhere(idsOf(nodes), () => true).map((link) => [link]);
}

/**
 * Returns every set of links that can be cut in both directions, counting sets that differ only in node ids as one.
 * Five nodes have 34 such sets.
 */
export function partialPartitions(nodes: number): readonly (readonly NodeLink[])[] {
  const ids = idsOf(nodes);
  const pairs = ids.flatMap((a) => ids.filter((b) => b > a).map((b) => [a, b] as const));
  const orders = permutations(ids);
  const seen = new Set<string>();
  const shapes: (readonly NodeLink[])[] = [];
  for (let graph = 0; graph < 2 ** pairs.length; graph++) {
    const cut = pairs.filter((_, at) => (graph & (1 << at)) === 0);
    const forms = orders.map((order) => formOf(cut, order));
    const canonical = forms.reduce((least, form) => (form < least ? form : least));
    if (seen.has(canonical)) continue;
    seen.add(canonical);
    shapes.push(cut.flatMap(([a, b]) => linksBetween(a, b)));
  }
  return shapes;
}

function formOf(pairs: readonly (readonly [NodeId, NodeId])[], order: readonly NodeId[]): string {
  const renamed = pairs.map(([a, b]) => {
    const x = order[a - 1] ?? 0;
    const y = order[b - 1] ?? 0;
    return x < y ? `${x}-${y}` : `${y}-${x}`;
  });
  return renamed.toSorted().join();
}

function permutations(ids: readonly NodeId[]): readonly (readonly NodeId[])[] {
  if (ids.length <= 1) return [ids];
  return ids.flatMap((first) =>
    permutations(ids.filter((id) => id !== first)).map((rest) => [first, ...rest]),
  );
}
