import { expect, test } from 'vitest';
import { BACKGROUND_STEP_RECORDS_MAX } from '../../../../src/core/machine/features/collection/collection-limits.ts';
import { COLLECTIONS } from '../../../../src/core/machine/features/collection/collection-requests.ts';
import type { CollectionStatus } from '../../../../src/core/machine/features/collection/collection-types.ts';
import { collections } from '../../../../src/core/machine/features/collection/collection.ts';
import { put, ReplicaCluster } from '../replica-cluster.ts';

/** Runs a backfill to its end. Returns the most documents that one tick has passed. */
function largestStep(documents: number, { isBusy = false, idleTicks = 1 }): number {
  const cluster = new ReplicaCluster();
  for (const node of cluster.nodes.values()) {
    node.machines = [collections];
    node.restart();
  }
  for (const id of cluster.nodes.keys()) cluster.introduce(id);
  cluster.tick(60);
  const id = cluster.open();
  let sequence = 0;
  const write = (machine: string, body: unknown): unknown =>
    cluster.command(machine, body, { id, sequence: ++sequence, ackedBelow: sequence });
  const [collection, definition] = ['notes', { key: 'id', indexes: [] }];
  for (let first = 0; first < documents; first += 500) {
    const success = Array.from({ length: 500 }, (_, at) => {
      const body = {
        kind: 'write',
        collection,
        mode: 'insert',
        document: `{"id":${first + at}}`,
        definition,
      };
      return { kind: 'command', machine: COLLECTIONS, body };
    });
    write('kvorum-txn', { kind: 'txn', compare: [], success, failure: [] });
  }
  write(COLLECTIONS, {
    kind: 'define',
    collection,
    definition: { key: 'id', indexes: [{ name: 'byId', on: ['id'], unique: false, collation: 'binary' }] },
  });
  const indexes = () =>
    [...cluster.nodes.values()].map((node) => {
      const query = {
        machine: COLLECTIONS,
        body: { kind: 'describe', collection },
        consistency: 'stale',
      } as const;
      const [reply] = cluster.ask(node, (caller) => ({ kind: 'query', caller, ...query, by: 'internal' }))();
      return (reply as { readonly result: { readonly status: CollectionStatus } }).result.status.indexes[0]!;
    });
  let largest = 0;
  for (let before = indexes()[0]!; before.state === 'building'; before = indexes()[0]!) {
    if (isBusy) write('kv', put('key'));
    cluster.tick(1, idleTicks);
    largest = Math.max(largest, (indexes()[0]!.backfilled ?? 0) - (before.backfilled ?? 0));
  }
  cluster.tick(10);
  expect(indexes().map(({ state }) => state)).toEqual(['ready', 'ready', 'ready']);
  return largest;
}

test('a backfill takes large steps only while no client writes', () => {
  expect(largestStep(5_000, { isBusy: false })).toBeGreaterThan(BACKGROUND_STEP_RECORDS_MAX + 1_000);
  // Under light load, it gets a small step besides the minimum.
  expect(largestStep(5_000, { isBusy: true })).toBe(BACKGROUND_STEP_RECORDS_MAX + 1_000);
  expect(largestStep(1_500, { isBusy: true, idleTicks: 0 })).toBeLessThanOrEqual(
    2 * BACKGROUND_STEP_RECORDS_MAX,
  );
});
