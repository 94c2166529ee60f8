import { expect, test } from 'vitest';
import {
  STEP_DOCUMENTS_MAX,
  STEP_RECORDS_MAX,
} from '../../../../src/core/machine/features/collection/collection-limits.ts';
import { COLLECTIONS } from '../../../../src/core/machine/features/collection/collection-requests.ts';
import { collections } from '../../../../src/core/machine/features/collection/collection.ts';
import { INDEX_END } from '../../../../src/core/machine/features/collection/index-keys.ts';
import { packBatch } from '../../../../src/core/machine/root/batch/batch-requests.ts';
import type { KvPut } from '../../../../src/core/machine/store/keys/kv-types.ts';
import { HEARTBEAT_TICKS, members, put, ReplicaCluster, type TestNode } from '../replica-cluster.ts';

const APPLY_ENTRIES_MIN = 10;

interface Written {
  readonly cluster: ReplicaCluster;
  readonly follower: TestNode;
  /** Writes one more key, which also notifies the followers that all earlier ones are committed. */
  readonly write: (body?: unknown, machine?: string) => void;
  readonly lag: () => number;
}

function startedAt(applyEntriesMin: number, prepare?: (cluster: ReplicaCluster) => void): Written {
  const cluster = new ReplicaCluster([], applyEntriesMin);
  prepare?.(cluster);
  cluster.tick(60);
  const id = cluster.open();
  cluster.tick(5);
  const follower = [...cluster.nodes.values()].find((node) => node !== cluster.leader)!;
  let sequence = 0;
  const write = (body: unknown = put(`key-${sequence + 1}`), machine = 'kv'): void => {
    sequence++;
    cluster.command(machine, body, { id, sequence, ackedBelow: sequence });
  };
  const lag = (): number => {
    const { commitIndex, appliedIndex } = follower.replica.status();
    return commitIndex - appliedIndex;
  };
  return { cluster, follower, write, lag };
}

test('an idle follower applies entries in batches, after a heartbeat interval at the latest', () => {
  const { cluster, write, lag } = startedAt(APPLY_ENTRIES_MIN);
  const lags = Array.from({ length: 3 * APPLY_ENTRIES_MIN }, () => {
    write();
    return lag();
  });
  expect(Math.max(...lags)).toBe(APPLY_ENTRIES_MIN - 1);
  expect(lags.filter((each) => each === 0).length).toBeGreaterThanOrEqual(2);
  write();
  cluster.tick(HEARTBEAT_TICKS - 1);
  expect(lag()).toBe(1);
  cluster.tick(1);
  expect(lag()).toBe(0);
});

test('a follower that starts to apply entries applies all of them', () => {
  const { cluster, write, lag } = startedAt(APPLY_ENTRIES_MIN);
  const value = new Uint8Array(45_000);
  for (let more = 0; more < APPLY_ENTRIES_MIN / 2; more++) write({ kind: 'put', key: 'large', value });
  expect(lag()).toBeGreaterThan(2);
  cluster.tick(HEARTBEAT_TICKS);
  expect(lag()).toBe(0);
});

test('a follower does not collect the steps of a backfill, which would delay its acknowledgements', () => {
  const { cluster, write, lag } = startedAt(APPLY_ENTRIES_MIN, (fresh) => {
    for (const node of fresh.nodes.values()) {
      node.machines = [collections];
      node.restart();
    }
    for (const id of fresh.nodes.keys()) fresh.introduce(id);
  });
  const definition = { key: 'id', indexes: [] };
  for (let id = 0; id < STEP_RECORDS_MAX / 8; id++) {
    const document = JSON.stringify({ id });
    write({ kind: 'write', collection: 'notes', mode: 'insert', document, definition }, COLLECTIONS);
  }
  // The indexes share each step, so their backfill takes about 15 steps.
  const indexes = Array.from({ length: 30 }, (_, at) => ({ name: `i${at}`, on: ['id'] }));
  write({ kind: 'define', collection: 'notes', definition: { ...definition, indexes } }, COLLECTIONS);
  cluster.tick(HEARTBEAT_TICKS + 1);
  const lagAfterWrites = (): number => {
    write();
    write();
    return lag();
  };
  expect([lagAfterWrites(), lagAfterWrites()]).toEqual([0, 0]);
  cluster.tick(100);
  expect(lagAfterWrites() + lagAfterWrites()).toBeGreaterThan(0);
});

test('a read or watch at a follower makes it apply all entries immediately', () => {
  const { cluster, follower, write, lag } = startedAt(APPLY_ENTRIES_MIN);
  write();
  write();
  expect(lag()).toBeGreaterThan(0);
  expect(cluster.query(follower, 'key-1', 'stale')).toMatchObject({ kind: 'result', revision: 3 });
  expect(lag()).toBe(0);
  write();
  write();
  expect(cluster.query(follower, 'key-4', 'linearizable')).toMatchObject({ kind: 'result', revision: 5 });
  const selection = { machine: 'kv', key: '', prefix: true };
  cluster.give(follower, { kind: 'watch', watch: 1, selection, fromRevision: undefined, by: 'internal' });
  for (let more = 0; more < APPLY_ENTRIES_MIN / 2; more++) {
    write();
    expect(lag()).toBe(0);
  }
});

test('a node that stops stores the entries that it had not applied yet', () => {
  const { follower, write, lag } = startedAt(APPLY_ENTRIES_MIN);
  write();
  write();
  write();
  expect(lag()).toBeGreaterThan(0);
  const { commitIndex } = follower.replica.status();
  expect(follower.replica.takeState()?.applied.index).toBe(commitIndex);
});

test('a removed node applies nothing that follows its removal', () => {
  const { cluster, follower, write } = startedAt(APPLY_ENTRIES_MIN);
  const { id } = follower.replica.status();
  const change = { changes: [{ kind: 'remove', id }], transition: 'auto' } as const;
  cluster.ask(cluster.leader, (caller) => ({ kind: 'change-members', caller, change }));
  const { lastIndex } = cluster.leader.replica.status();
  write();
  cluster.tick(HEARTBEAT_TICKS);
  expect(follower.removed).toBe(true);
  expect(follower.replica.status()).toMatchObject({ appliedIndex: lastIndex, commitIndex: lastIndex + 1 });
});

test('many small commands on a large document are applied over several turns', () => {
  const cluster = new ReplicaCluster();
  for (const node of cluster.nodes.values()) {
    node.machines = [collections];
    node.restart();
  }
  for (const id of members) cluster.introduce(id);
  cluster.tick(60);
  const id = cluster.open();
  const merge = (sequence: number, fields: object) => {
    const document = JSON.stringify({ id: 1, ...fields });
    const body = {
      kind: 'write',
      collection: 'c',
      mode: 'merge',
      document,
      definition: { key: 'id', indexes: [] },
    };
    return { machine: collections.name, session: { id, sequence, ackedBelow: 1 }, body };
  };
  const large = merge(1, { text: 'x'.repeat(100_000) });
  cluster.command(large.machine, large.body, large.session);
  const { leader } = cluster;
  const [first, turn] = [leader.replica.applied.index, leader.replica.turn.bind(leader.replica)];
  const applied: number[] = [];
  leader.replica.turn = (...input) => {
    const before = leader.replica.applied.index;
    const output = turn(...input);
    applied.push(leader.replica.applied.index - before);
    return output;
  };
  const commands = Array.from({ length: 80 }, (_, at) => merge(2 + at, { at }));
  cluster.give(
    leader,
    ...commands.map(
      (command, at) => ({ kind: 'command', caller: 1_000 + at, command, by: 'internal' }) as const,
    ),
  );
  expect(leader.replica.applied.index - first).toBe(80);
  expect(Math.max(...applied)).toBeGreaterThan(8);
  expect(Math.max(...applied)).toBeLessThanOrEqual(48);
});

/** Proposes commands together, and returns the positions of those that each turn responds to. */
function repliesByTurn(cluster: ReplicaCluster, machine: string, bodies: readonly unknown[]): number[][] {
  const [{ leader }, id] = [cluster, cluster.open()];
  const turn = leader.replica.turn.bind(leader.replica);
  const callersByTurn: number[][] = [];
  leader.replica.turn = (...input) => {
    const output = turn(...input);
    if (output.replies.length > 0) callersByTurn.push(output.replies.map(({ caller }) => caller - 1_000));
    return output;
  };
  const commands = bodies.map((body, at) => {
    const command = { machine, session: { id, sequence: at + 1, ackedBelow: 1 }, body };
    return { kind: 'command', caller: 1_000 + at, command, by: 'internal' } as const;
  });
  cluster.give(leader, ...commands);
  return callersByTurn;
}

const remove = (prefix: string) => ({ kind: 'delete-prefix', prefix });

test('earlier replies leave before a heavy entry is applied, and no turn applies two of them', () => {
  const { cluster, write } = startedAt(1);
  for (const prefix of ['0/', '1/'])
    write(packBatch(Array.from({ length: 300 }, (_, at) => put(prefix + at) as KvPut)));
  const callersByTurn = repliesByTurn(cluster, 'kv', [put('a'), remove('a'), remove('0/'), remove('1/')]);
  expect(callersByTurn).toEqual([[0, 1], [2], [3]]);
});

test('a full step of deleteMany is a heavy entry, but a small or refused one is not', () => {
  const { cluster, write } = startedAt(1, (started) => {
    for (const node of started.nodes.values()) {
      node.machines = [collections];
      node.restart();
    }
    for (const id of members) started.introduce(id);
  });
  const documents = Array.from({ length: STEP_DOCUMENTS_MAX + 1 }, (_, id) => JSON.stringify({ id }));
  const definition = { key: 'id', indexes: [] };
  write({ kind: 'insert-many', collection: 'c', mode: 'insert', definition, documents }, COLLECTIONS);
  const [refused, span] = ['unknown', ''].map((name) => ({
    kind: 'delete-span',
    collection: 'c',
    index: { name, on: ['id'] },
    from: '',
    to: INDEX_END,
  }));
  expect(repliesByTurn(cluster, COLLECTIONS, [refused, refused, span])).toEqual([[0, 1], [2]]);
  expect(repliesByTurn(cluster, COLLECTIONS, [refused, span])).toEqual([[0, 1]]);
});
