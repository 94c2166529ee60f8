import { expect, test } from 'vitest';
import { storeCapacity } from '../../../../src/core/replica/maintenance/state-limit.ts';
import type { ReplicaStatus } from '../../../../src/core/replica/shared/status.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { members, ReplicaCluster } from '../replica-cluster.ts';

const GIB = 1_024 ** 3;

/** Starts a cluster whose nodes have these amounts of memory. */
function startWith(gibs: readonly number[]): ReplicaCluster {
  const cluster = new ReplicaCluster();
  members.forEach((id, at) => restartWith(cluster, id, (gibs[at] ?? 0) * GIB));
  cluster.tick(100);
  return cluster;
}

function restartWith(cluster: ReplicaCluster, id: NodeId, memoryBytes: number): void {
  cluster.node(id).memoryBytes = memoryBytes;
  cluster.node(id).restart();
  cluster.introduce(id);
}

function limits(cluster: ReplicaCluster): readonly ReplicaStatus['stateLimit'][] {
  return members.map((id) => cluster.node(id).replica.status().stateLimit);
}

test("the store's size limit follows the memory of the smallest member", () => {
  const cluster = startWith([8, 5, 16]);
  expect(limits(cluster)).toEqual(members.map(() => ({ bytes: 3 * GIB, cause: 'memory', member: 2 })));
  restartWith(cluster, 2, 6.5 * GIB);
  cluster.tick(100);
  expect(limits(cluster)).toEqual(members.map(() => ({ bytes: 4 * GIB, cause: 'memory', member: 2 })));
  restartWith(cluster, 3, 3.5 * GIB);
  cluster.tick(100);
  expect(limits(cluster)).toEqual(members.map(() => ({ bytes: 2 * GIB, cause: 'memory', member: 3 })));
});

test('the limit stays unchanged while a member does not respond', () => {
  const cluster = new ReplicaCluster();
  for (const id of members) cluster.node(id).memoryBytes = 8 * GIB;
  cluster.node(1).restart();
  cluster.node(2).restart();
  cluster.cut.add(3);
  cluster.tick(100);
  expect(limits(cluster)[0]).toEqual({ bytes: 1_000_000, cause: 'default', member: undefined });
});

test('while a member is down, the memory of the other voters lowers the limit, but does not raise it', () => {
  const cluster = startWith([8, 8, 5]);
  cluster.cut.add(3);
  const limitWith = (gib: number): number | undefined => {
    for (const id of [1, 2]) restartWith(cluster, id, gib * GIB);
    cluster.tick(100);
    return limits(cluster)[0]?.bytes;
  };
  expect([16, 3.5, 16].map(limitWith)).toEqual([3 * GIB, 2 * GIB, 2 * GIB]);
  cluster.cut.clear();
  expect(limitWith(16)).toBe(3 * GIB);
});

test('the maximum is 16 GiB', () => {
  const cluster = startWith([64, 64, 64]);
  expect(limits(cluster)[0]).toEqual({ bytes: 16 * GIB, cause: 'maximum', member: undefined });
});

/** Starts a cluster whose 105 MB of records exceed a member with 0.5 GiB. Returns a function that puts one more. */
function filled(): { cluster: ReplicaCluster; put: () => unknown } {
  const cluster = startWith([8, 8, 8]);
  const session = { id: cluster.open(), ackedBelow: 1 };
  const value = new Uint8Array(1_500_000);
  let sequence = 0;
  const put = (): unknown =>
    cluster.command('kv', { kind: 'put', key: `${++sequence}`, value }, { ...session, sequence });
  for (let left = 70; left > 0; left--) put();
  return { cluster, put };
}

test("a cluster takes no new data while its records exceed a voter's memory", () => {
  const { cluster, put } = filled();
  restartWith(cluster, 1, 0.5 * GIB);
  cluster.tick(100);
  expect(limits(cluster)[1]).toEqual({ bytes: GIB / 16, cause: 'memory', member: 1 });
  expect(members.map((id) => cluster.node(id).replica.status().missingMemoryBytes > 0)).toEqual([
    true,
    false,
    false,
  ]);
  expect(put()).toMatchObject({ code: 'NO_SPACE' });
  restartWith(cluster, 1, 8 * GIB);
  cluster.tick(100);
  expect(put()).toMatchObject({ kind: 'result' });
});

test("a learner's memory leaves headroom above the store's size, until it is promoted", () => {
  const { cluster, put } = filled();
  const id = members.find((each) => cluster.node(each) !== cluster.leader)!;
  const change = (kind: 'demote' | 'promote'): void => {
    cluster.ask(cluster.leader, (caller) => ({
      kind: 'change-members',
      caller,
      change: { changes: [{ kind, id }], transition: 'auto' },
    }));
    cluster.tick(100);
  };
  change('demote');
  restartWith(cluster, id, 0.5 * GIB);
  cluster.tick(100);
  expect(cluster.leader.replica.status().stateLimit).toMatchObject({ cause: 'data', member: id });
  expect(cluster.node(id).replica.status().missingMemoryBytes).toBeGreaterThan(0);
  expect(put()).toMatchObject({ kind: 'result' });
  change('promote');
  expect(put()).toMatchObject({ code: 'NO_SPACE' });
});

test('members on one host share its memory', () => {
  const on = (host: string, id: number, gib: number): { id: number; address: string; bytes: number } => ({
    id,
    address: `${host}:750${id}`,
    bytes: gib * GIB,
  });
  expect(storeCapacity([])).toBeUndefined();
  expect(storeCapacity([on('a', 1, 32), on('b', 2, 64)])).toEqual({ fits: 16 * GIB, member: 1 });
  expect(storeCapacity([on('a', 1, 15), on('a', 2, 15), on('a', 3, 15)])).toEqual({
    fits: 3 * GIB,
    member: 1,
  });
  expect(storeCapacity([on('a', 1, 4), on('a', 2, 4), on('a', 3, 4)])).toEqual({ fits: GIB, member: 1 });
  expect(storeCapacity([on('a', 1, 8), on('b', 2, 1)])?.fits).toBeLessThan(GIB);
});

test.each([
  ['tiny records', 1, 3],
  ['text of three bytes per character', '語'.repeat(300), 2],
])('%s count by their memory towards a limit that is derived from memory', (_, value, factor) => {
  const { replica } = startWith([8, 8, 8]).leader;
  for (let key = 0; key < 2_000; key++) replica.records.put(`a/${key}`, value);
  const { stateBytes, stateShare, stateLimit } = replica.status();
  expect((stateShare * stateLimit.bytes) / stateBytes).toBeGreaterThan(0.8 * factor);
});
