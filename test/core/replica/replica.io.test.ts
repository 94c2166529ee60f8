import { expect, test } from 'vitest';
import type { Entry } from '../../../src/core/raft/entry.ts';
import type { ReplicaReply } from '../../../src/core/replica/shared/output.ts';
import { members, put, started } from './replica-cluster.ts';

test('a put returns its revision, and can be read and watched at every node', () => {
  const cluster = started();
  const watcher = cluster.node(2);
  const selection = { machine: 'kv', key: 'a', prefix: false };
  cluster.give(watcher, { kind: 'watch', watch: 1, selection, fromRevision: undefined, by: 'internal' });
  const id = cluster.open();
  expect(cluster.command('kv', put('a'), { id, sequence: 1, ackedBelow: 1 })).toMatchObject({
    kind: 'result',
    revision: 2,
  });
  cluster.tick(5);
  expect(cluster.query(cluster.leader, 'a', 'linearizable')).toMatchObject({ kind: 'result', revision: 2 });
  for (const node of cluster.nodes.values()) {
    expect(cluster.query(node, 'a', 'stale')).toMatchObject({ kind: 'result', revision: 2 });
  }
  expect(watcher.watches).toMatchObject([
    { kind: 'started', fromRevision: 2 },
    { kind: 'events', revision: 2, events: [{ kind: 'put', key: 'a' }] },
  ]);
});

test('a retry gets the first result, and changes nothing', () => {
  const cluster = started();
  const stamp = { id: cluster.open(), sequence: 1, ackedBelow: 1 };
  const first = cluster.command('kv', put('a'), stamp);
  const second = cluster.command('kv', put('a'), stamp);
  expect(second).toEqual({ ...first, caller: second.caller });
});

test('a partitioned leader serves no linearizable read, and its commands have an unknown outcome', () => {
  const cluster = started();
  const old = cluster.leader;
  const id = cluster.open();
  cluster.cut.add(old.replica.status().id);
  expect(cluster.query(old, 'a', 'linearizable')).toBeUndefined();
  const command = { machine: 'kv', session: { id, sequence: 1, ackedBelow: 1 }, body: put('a') };
  cluster.give(old, { kind: 'command', caller: 1_000, command, by: 'internal' });
  cluster.tick(60);
  expect(old.replies).toContainEqual(expect.objectContaining({ caller: 1_000, code: 'LEADERSHIP_LOST' }));
  expect(old.replies.at(-1)).toMatchObject({ kind: 'error' });
  expect(cluster.leader).not.toBe(old);
  expect(cluster.query(cluster.leader, 'a', 'linearizable')).toMatchObject({ kind: 'result', revision: 1 });
});

test('a follower that misses compacted entries gets the state in chunks', () => {
  const cluster = started();
  const behind = [...cluster.nodes.values()].find((node) => node !== cluster.leader)!;
  cluster.cut.add(behind.replica.status().id);
  const id = cluster.open();
  for (let sequence = 1; sequence <= 600; sequence++) {
    cluster.command('kv', put(`key-${sequence}`), { id, sequence, ackedBelow: sequence });
  }
  expect(cluster.leader.replica.status().firstIndex).toBeGreaterThan(100);
  cluster.cut.clear();
  cluster.tick(100);
  const { leader } = cluster;
  expect(behind.replica.status().appliedIndex).toBe(leader.replica.status().appliedIndex);
  expect([...behind.replica.records.range('', undefined)]).toEqual([
    ...leader.replica.records.range('', undefined),
  ]);
  expect(new Map(behind.replica.records.range('', undefined))).toEqual(behind.stored.records);
});

const ABSENT_WRITES = 1000;

/**
 * Lets a follower catch up by a snapshot while writes continue. Returns the positions of the snapshots, and
 * the largest number of entries in the log.
 */
function catchUpUnderLoad(writesPerTick: number): { snapshotIndexes: Set<number>; entriesMax: number } {
  const cluster = started();
  const behind = [...cluster.nodes.values()].find((node) => node !== cluster.leader)!;
  cluster.cut.add(behind.replica.status().id);
  const id = cluster.open();
  let sequence = 0;
  const write = (): void => {
    sequence++;
    cluster.command('kv', put(`key-${sequence % 300}`), { id, sequence, ackedBelow: sequence });
  };
  for (let n = 0; n < ABSENT_WRITES; n++) write();
  cluster.cut.clear();
  const snapshotIndexes = new Set<number>();
  let entriesMax = 0;
  const { leader } = cluster;
  for (let tick = 0; tick < 200 && behind.replica.status().appliedIndex < ABSENT_WRITES; tick++) {
    for (let n = 0; n < writesPerTick; n++) write();
    cluster.tick(1);
    const receiving = behind.replica.status().receiving;
    if (receiving === undefined) continue;
    snapshotIndexes.add(receiving.position.index);
    const { members: known, firstIndex, lastIndex } = leader.replica.status();
    entriesMax = Math.max(entriesMax, lastIndex - firstIndex + 1);
    const reported = known.find((member) => member.id === behind.replica.status().id)?.snapshot;
    expect(reported?.position).toEqual(receiving.position);
    expect(reported!.done.records).toBeGreaterThanOrEqual(receiving.done.records);
  }
  cluster.tick(60);
  expect(behind.replica.status().appliedIndex).toBe(leader.replica.status().appliedIndex);
  expect(behind.stored.records).toEqual(new Map(leader.replica.records.range('', undefined)));
  return { snapshotIndexes, entriesMax };
}

test("a follower that installed a snapshot finds all later entries in the leader's log", () => {
  for (const writesPerTick of [20, 70]) {
    const { snapshotIndexes, entriesMax } = catchUpUnderLoad(writesPerTick);
    expect(snapshotIndexes.size).toBe(1);
    expect(entriesMax).toBeGreaterThanOrEqual(50);
  }
});

test('the log retains entries for an unavailable follower, up to a limit', () => {
  const cluster = started();
  const away = [...cluster.nodes.values()].find((node) => node !== cluster.leader)!;
  cluster.cut.add(away.replica.status().id);
  const id = cluster.open();
  const lengths: number[] = [];
  for (let sequence = 1; sequence <= 1500; sequence++) {
    cluster.command('kv', put(`key-${sequence % 20}`), { id, sequence, ackedBelow: sequence });
    const { firstIndex, lastIndex } = cluster.leader.replica.status();
    lengths.push(lastIndex - firstIndex + 1);
  }
  expect(Math.max(...lengths)).toBeGreaterThan(150);
  expect(Math.max(...lengths)).toBeLessThan(1000);
  expect(lengths.at(-1)).toBeLessThanOrEqual(60);
});

const inHex = ({ data, ...header }: Entry): object => ({
  ...header,
  data: Buffer.from(data).toString('hex'),
});

test('the disk contains the same state as the replica', () => {
  const cluster = started();
  const id = cluster.open();
  for (let sequence = 1; sequence <= 120; sequence++) {
    cluster.command('kv', put(`key-${sequence % 7}`), { id, sequence, ackedBelow: sequence });
  }
  cluster.tick(5);
  for (const { replica, stored } of cluster.nodes.values()) {
    const { base, entries, term, vote } = replica.inspect();
    expect({ ...stored, entries: stored.entries.map(inHex) }).toEqual({
      hardState: { term, vote },
      base,
      entries: entries.map(inHex),
      records: new Map(replica.records.range('', undefined)),
    });
  }
});

test('a session expires by log time, even without commands', () => {
  const cluster = started();
  cluster.command('sessions', { kind: 'open', ttlMs: 1_000 });
  expect(cluster.leader.replica.status().sessions).toBe(1);
  cluster.tick(110);
  expect(cluster.leader.replica.status().sessions).toBe(0);
});

test('a scheduled message is delivered after an outage, although log time stood still', () => {
  const cluster = started();
  const session = { id: cluster.open(), sequence: 1, ackedBelow: 1 };
  const dueWallMs = cluster.nowMs + 3_600_000;
  const message = { kind: 'send', queue: 'q', body: new Uint8Array(), delayMs: 3_600_000, dueWallMs };
  cluster.command('kvorum-queue', message, session);
  const selection = { machine: 'kvorum-queue', key: 'rq', prefix: false };
  cluster.give(cluster.leader, {
    kind: 'watch',
    watch: 1,
    selection,
    fromRevision: undefined,
    by: 'internal',
  });
  cluster.tick(20);
  expect(cluster.leader.watches).toMatchObject([{ kind: 'started' }]);
  cluster.sleep(3_602_000);
  cluster.tick(2);
  expect(cluster.leader.watches).toMatchObject([{ kind: 'started' }, { events: [{ kind: 'ready' }] }]);
});

test('every node serves linearizable and lease reads, but only the leader accepts commands', () => {
  const cluster = started();
  const id = cluster.open();
  cluster.command('kv', put('k1'), { id, sequence: 1, ackedBelow: 1 });
  for (const node of cluster.nodes.values()) {
    for (const consistency of ['linearizable', 'lease'] as const) {
      expect(cluster.query(node, 'k1', consistency)).toMatchObject({
        kind: 'result',
        revision: 2,
        staleMs: 0,
      });
    }
  }
});

test('after a pause longer than its lease, a leader confirms its leadership before it serves a read', () => {
  const cluster = started();
  const { leader } = cluster;
  cluster.tick(3);
  cluster.query(leader, 'a', 'lease');
  for (const id of members) if (cluster.node(id) !== leader) cluster.cut.add(id);
  expect(cluster.query(leader, 'a', 'lease')).toMatchObject({ kind: 'result' });
  cluster.stop(95);
  expect(cluster.query(leader, 'a', 'lease')).toBeUndefined();
  cluster.cut.clear();
  cluster.tick(3);
  expect(leader.replies.at(-1)).toMatchObject({ kind: 'result' });
  expect(cluster.query(leader, 'a', 'lease')).toMatchObject({ kind: 'result' });
});

test('linearizable reads fail with NO_LEADER at a partitioned follower', () => {
  const cluster = started();
  const away = members.find((id) => cluster.node(id) !== cluster.leader)!;
  cluster.cut.add(away);
  const node = cluster.node(away);
  expect(cluster.query(node, 'a', 'linearizable')).toBeUndefined();
  cluster.tick(41);
  expect(node.replies.at(-1)).toMatchObject({ kind: 'error', code: 'NO_LEADER' });
});

test('a stale read with a staleness bound is served immediately if the state is fresh enough', () => {
  const cluster = started();
  const id = cluster.open();
  const away = members.find((each) => cluster.node(each) !== cluster.leader)!;
  const node = cluster.node(away);
  expect(cluster.query(node, 'k1', 'stale')).toMatchObject({ kind: 'result', staleMs: undefined });
  expect(cluster.query(node, 'k1', 'stale', 50)).toMatchObject({ kind: 'result', staleMs: 0 });
  cluster.cut.add(away);
  cluster.command('kv', put('k1'), { id, sequence: 1, ackedBelow: 1 });
  cluster.stop(40);
  // With a clock drift of 0.1, 40 ms by the node's clock may be 45 ms by another clock.
  expect(cluster.query(node, 'k1', 'stale', 50)).toMatchObject({ kind: 'result', revision: 1, staleMs: 45 });
  cluster.stop(8);
  expect(cluster.query(node, 'k1', 'stale', 50)).toBeUndefined();
  expect(cluster.query(node, 'k1', 'stale', 60)).toMatchObject({ kind: 'result', revision: 1, staleMs: 54 });
  cluster.cut.clear();
  cluster.tick(8);
  expect(cluster.query(node, 'k1', 'stale', 0)).toMatchObject({ kind: 'result', revision: 2, staleMs: 0 });
});

test('a stale read reports no staleness if only a lease read has confirmed the state', () => {
  const cluster = started();
  const node = members.map((id) => cluster.node(id)).find((each) => each !== cluster.leader)!;
  expect(cluster.query(node, 'a', 'lease')).toMatchObject({ kind: 'result', staleMs: 0 });
  expect(cluster.query(node, 'a', 'stale')).toMatchObject({ kind: 'result', staleMs: undefined });
  expect(cluster.query(node, 'a', 'linearizable')).toMatchObject({ kind: 'result', staleMs: 0 });
  expect(cluster.query(node, 'a', 'stale')).toMatchObject({ kind: 'result', staleMs: 0 });
});

test('a command that cannot be encoded is refused, and the leader continues', () => {
  const cluster = started();
  const session = cluster.open();
  const run = (sequence: number, body: unknown): unknown =>
    cluster.command('growing', body, { id: session, sequence, ackedBelow: 1 });
  for (const body of [1n, new Date(0), Array.from({ length: 100 }).reduce((inner) => [inner], 1)]) {
    expect(run(1, body)).toMatchObject({ kind: 'error', code: 'BAD_REQUEST' });
  }
  expect(run(1, 'old')).toMatchObject({ kind: 'result' });
});

test('a command or query whose deadline has passed is refused, and changes nothing', () => {
  const cluster = started();
  const session = { id: cluster.open(), sequence: 1, ackedBelow: 1 };
  const command = { machine: 'kv', session, body: put('a') };
  const query = { machine: 'kv', body: { kind: 'get', key: 'a' }, consistency: 'linearizable' } as const;
  const { leader, nowMs } = cluster;
  const ask = (deadlineMs: number): readonly (() => readonly ReplicaReply[])[] => [
    cluster.ask(leader, (caller) => ({ kind: 'command', caller, command, deadlineMs, by: 'internal' })),
    cluster.ask(leader, (caller) => ({ kind: 'query', caller, ...query, deadlineMs, by: 'internal' })),
  ];
  const late = ask(nowMs);
  expect(late.flatMap((replies) => replies())).toMatchObject([{ code: 'TOO_BUSY' }, { code: 'TOO_BUSY' }]);
  const inTime = ask(nowMs + 1);
  expect(inTime.flatMap((replies) => replies())).toMatchObject([
    { kind: 'result', revision: 2 },
    { kind: 'result', revision: 2 },
  ]);
});
