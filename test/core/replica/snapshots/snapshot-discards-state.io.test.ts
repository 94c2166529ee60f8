import { expect, test } from 'vitest';
import type { KvQueryResult } from '../../../../src/core/machine/store/keys/kv-types.ts';
import type { RecordTree } from '../../../../src/core/records/record-tree.ts';
import type { Input } from '../../../../src/core/replica/shared/input.ts';
import { put, started, ReplicaCluster, type TestNode } from '../replica-cluster.ts';

/** Partitions a follower until its next entries are compacted, and then lets the first records of a snapshot arrive. */
function receiving(prepare: (behind: TestNode) => void = () => undefined): {
  readonly cluster: ReplicaCluster;
  readonly behind: TestNode;
  readonly id: number;
} {
  const cluster = started();
  const behind = [...cluster.nodes.values()].find((node) => node !== cluster.leader)!;
  const id = cluster.open();
  write(cluster, id, 1, 20);
  cluster.tick(10);
  cluster.give(behind, { kind: 'watch', watch: 1, selection: ALL, fromRevision: undefined, by: 'internal' });
  cluster.cut.add(behind.replica.status().id);
  write(cluster, id, 21, 600);
  cluster.cut.clear();
  prepare(behind);
  for (let tick = 0; tick < 50 && (behind.replica.status().receiving?.done.records ?? 0) === 0; tick++)
    cluster.tick(1);
  expect(behind.replica.status().receiving?.done.records).toBeGreaterThan(0);
  return { cluster, behind, id };
}

const ALL = { machine: 'kv', key: '', prefix: true } as const;

function write(cluster: ReplicaCluster, id: number, from: number, to: number): void {
  for (let sequence = from; sequence <= to; sequence++)
    cluster.command('kv', put(`key-${sequence % 300}`), { id, sequence, ackedBelow: sequence });
}

function expectCaughtUp({ leader }: ReplicaCluster, { replica, stored }: TestNode): void {
  expect(replica.status().appliedIndex).toBe(leader.replica.status().appliedIndex);
  expect(stored.records).toEqual(new Map(leader.replica.records.range('', undefined)));
}

test('a follower that receives a snapshot discards its old state from memory, but not from disk', () => {
  const { cluster, behind } = receiving();
  expect([behind.replica.records.size, behind.replica.status().appliedIndex]).toEqual([0, 0]);
  expect(behind.stored.records.size).toBeGreaterThan(0);
  cluster.tick(100);
  expectCaughtUp(cluster, behind);
});

test('the old state is freed although something still refers to it', () => {
  let old: RecordTree | undefined;
  receiving((behind) => {
    old = behind.replica.records;
    expect(old.space('kv').count('', undefined)).toBe(20);
  });
  expect([old!.memoryBytes, old!.space('kv').count('', undefined)]).toEqual([0, 0]);
});

test('a follower that restarts during a snapshot still has its old state, and catches up', () => {
  const { cluster, behind } = receiving();
  behind.restart();
  expect(behind.replica.records.size).toBe(behind.stored.records.size);
  expect(behind.replica.status().appliedIndex).toBeGreaterThan(0);
  cluster.tick(100);
  expectCaughtUp(cluster, behind);
});

test('a follower that stops during a snapshot does not store its discarded state', () => {
  const { behind } = receiving();
  expect(behind.replica.takeState()).toBeUndefined();
});

test('during a snapshot, stale reads wait and watches move to the leader', () => {
  const { cluster, behind } = receiving();
  expect(behind.watches.at(-1)).toMatchObject({ kind: 'ended', watch: 1, code: 'NOT_LEADER' });
  cluster.give(behind, { kind: 'watch', watch: 2, selection: ALL, fromRevision: undefined, by: 'internal' });
  expect(behind.watches.at(-1)).toMatchObject({ kind: 'ended', watch: 2, code: 'NOT_LEADER' });
  const query = { kind: 'query', machine: 'kv', body: { kind: 'get', key: 'key-1' } } as const;
  const replies = cluster.ask(behind, (caller) => ({
    ...query,
    caller,
    consistency: 'stale',
    by: 'internal',
  }));
  expect(replies()).toEqual([]);
  cluster.tick(100);
  expect(replies()).toHaveLength(1);
});

test('long queries during a snapshot are served from a complete state, or not at all', () => {
  const range = { from: 'k', to: 'l', limit: 1000, reverse: false, keysOnly: true, countOnly: false };
  let caller = 1_000_000;
  const createQuery = (): Input => {
    const body = { kind: 'range', ...range };
    return { kind: 'query', caller: caller++, machine: 'kv', body, consistency: 'stale', by: 'internal' };
  };
  const { cluster, behind } = receiving((node) => {
    const run = node.run.bind(node);
    node.run = (inputs, nowMs) => {
      const hasChunk = inputs.some(
        (each) => each.kind === 'message' && each.message.kind === 'snapshot-request',
      );
      return run(
        hasChunk
          ? [...inputs, createQuery(), createQuery(), createQuery(), createQuery(), createQuery()]
          : inputs,
        nowMs,
      );
    };
  });
  cluster.tick(100);
  const replies = behind.replies.filter((reply) => reply.caller >= 1_000_000);
  expect(replies).toHaveLength(caller - 1_000_000);
  const results = replies.flatMap((reply) =>
    reply.kind === 'result' ? [reply.result as KvQueryResult] : [],
  );
  expect(results.map((result) => 'count' in result && result.count >= 20)).not.toContain(false);
});

test('an interrupted snapshot is resumed by the next leader', () => {
  const { cluster, behind, id } = receiving();
  const { leader } = cluster;
  cluster.cut.add(leader.replica.status().id);
  cluster.tick(60);
  expect(cluster.leader).not.toBe(leader);
  expect(cluster.leader).not.toBe(behind);
  cluster.cut.clear();
  cluster.tick(100);
  write(cluster, id, 601, 620);
  cluster.tick(10);
  expectCaughtUp(cluster, behind);
});

test('a stale read that waits for one snapshot to be stored is not served from the state that the next one discards', () => {
  const cluster = new ReplicaCluster();
  for (const node of cluster.nodes.values()) {
    node.limits = { snapshotChunkBytes: 3_000, snapshotBytesPerTurn: 3_000 };
    node.restart();
  }
  cluster.tick(40);
  const behind = [...cluster.nodes.values()].find((node) => node !== cluster.leader)!;
  const id = cluster.open();
  write(cluster, id, 1, 1);
  cluster.tick(10);
  const fallBehind = (change: () => void): void => {
    cluster.cut.add(behind.replica.status().id);
    change();
    cluster.cut.clear();
  };
  // The first snapshot is small, so it completes in the turn that admits the query.
  const run = behind.run.bind(behind);
  const query = {
    kind: 'query',
    machine: 'kv',
    body: { kind: 'get', key: 'key-1' },
    by: 'internal',
  } as const;
  behind.run = (inputs, now) => {
    // The disk confirms the first snapshot once the second has discarded the state.
    if (behind.replica.records.size === 0 && behind.holdsSnapshot) {
      behind.holdsSnapshot = false;
      return [...run([{ kind: 'tick' }], now), ...run(inputs, now)];
    }
    const hasChunk = inputs.some(
      (each) => each.kind === 'message' && each.message.kind === 'snapshot-request',
    );
    return run(hasChunk ? [{ ...query, caller: 1_000_000, consistency: 'stale' }, ...inputs] : inputs, now);
  };
  behind.holdsSnapshot = true;
  fallBehind(() => {
    for (let sequence = 2; sequence <= 600; sequence++)
      cluster.command('kv', { kind: 'delete', key: 'missing' }, { id, sequence, ackedBelow: sequence });
  });
  cluster.tick(20);
  fallBehind(() => write(cluster, id, 601, 1_200));
  cluster.tick(200);
  expect(behind.holdsSnapshot).toBe(false);
  const results = behind.replies.filter((reply) => reply.caller === 1_000_000 && reply.kind === 'result');
  expect(results.length).toBeGreaterThan(0);
  for (const reply of results) expect(reply).toMatchObject({ result: { entry: { key: 'key-1' } } });
});
