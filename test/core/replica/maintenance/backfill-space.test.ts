import { expect, test } from 'vitest';
import { COLLECTIONS } from '../../../../src/core/machine/features/collection/collection-requests.ts';
import type { CollectionStatus } from '../../../../src/core/machine/features/collection/collection-types.ts';
import { collections } from '../../../../src/core/machine/features/collection/collection.ts';
import { members, ReplicaCluster } from '../replica-cluster.ts';

const collection = 'people';
const index = { name: 'byNote', on: ['note'], unique: false, collation: 'alphabetical' };

/** Starts a cluster whose store of 1,000,000 bytes has these documents, and begins to index them. */
function backfilling(
  count: number,
  note: string,
): { cluster: ReplicaCluster; send: (body: object) => unknown } {
  const cluster = new ReplicaCluster();
  for (const node of cluster.nodes.values()) {
    node.machines = [collections];
    node.restart();
  }
  for (const id of members) cluster.introduce(id);
  cluster.tick(60);
  const id = cluster.open();
  let sequence = 0;
  const send = (body: object): unknown => {
    sequence++;
    return cluster.command(COLLECTIONS, { collection, ...body }, { id, sequence, ackedBelow: sequence });
  };
  const definition = { key: 'id', indexes: [] };
  send({ kind: 'define', definition });
  for (let first = 0; first < count; first += 100) {
    const documents = Array.from({ length: 100 }, (_, at) => JSON.stringify({ id: first + at, note }));
    expect(send({ kind: 'insert-many', mode: 'insert', definition, documents })).toMatchObject({
      kind: 'result',
    });
    cluster.tick(1);
  }
  const indexes = Array.from({ length: 20 }, (_, at) => ({ ...index, name: `byNote${at}` }));
  expect(send({ kind: 'define', definition: { key: 'id', indexes } })).toMatchObject({ kind: 'result' });
  return { cluster, send };
}

function statesIn(cluster: ReplicaCluster): readonly unknown[] {
  const body = { kind: 'describe', collection };
  return members.flatMap((id) => {
    const [reply] = cluster.ask(cluster.node(id), (caller) => ({
      kind: 'query',
      caller,
      machine: COLLECTIONS,
      body,
      consistency: 'stale',
      maxStaleMs: undefined,
      by: 'internal',
    }))();
    const { indexes } = (reply as { result: { status: CollectionStatus } }).result.status;
    return [
      ...new Set(indexes.map(({ state, lackedSpace }) => (lackedSpace ? `${state}: no space` : state))),
    ];
  });
}

test('a backfill that fills the store fails on every node, and frees its space for writes', () => {
  const { cluster, send } = backfilling(1_000, 'x'.repeat(200));
  let shareMax = 0;
  for (let tick = 0; tick < 80; tick++) {
    cluster.tick(1);
    shareMax = Math.max(shareMax, cluster.leader.replica.status().stateShare ?? 0);
  }
  // The complete indexes would take five times the limit, and one step takes a quarter of it.
  expect(shareMax).toBeGreaterThan(1);
  expect(shareMax).toBeLessThan(1.8);
  expect(statesIn(cluster)).toEqual(members.map(() => 'failed: no space'));
  expect(send({ kind: 'write', mode: 'insert', document: '{"id":"new"}' })).toMatchObject({
    result: { kind: 'written' },
  });
});

test('a backfill fails once the disks are below their reserve, and can be repeated later', () => {
  const { cluster, send } = backfilling(600, '');
  const setSpace = (diskSpace: 'low' | 'ample'): void => {
    for (const node of cluster.nodes.values()) cluster.give(node, { kind: 'disk-space', diskSpace });
  };
  setSpace('low');
  cluster.tick(100);
  expect(statesIn(cluster)).toEqual(members.map(() => 'failed: no space'));
  for (let at = 1; at < 20; at++)
    expect(send({ kind: 'drop-index', index: `byNote${at}` })).toMatchObject({ result: { existed: true } });
  expect(send({ kind: 'delete', keyField: 'id', key: 1 })).toMatchObject({ result: { existed: true } });
  setSpace('ample');
  send({ kind: 'define', retry: true, definition: { key: 'id', indexes: [{ ...index, name: 'byNote0' }] } });
  cluster.tick(20);
  expect(statesIn(cluster)).toEqual(members.map(() => 'ready'));
});

test('an idle cluster frees a dropped collection at the pace of a backfill, even on a low disk', () => {
  const { cluster, send } = backfilling(1_000, '');
  for (const node of cluster.nodes.values()) cluster.give(node, { kind: 'disk-space', diskSpace: 'low' });
  send({ kind: 'drop' });
  cluster.tick(10);
  const left = members.map((id) => cluster.node(id).replica.records.space(COLLECTIONS).count('d', 'e'));
  expect(Math.max(...left)).toBeLessThanOrEqual(100);
});
