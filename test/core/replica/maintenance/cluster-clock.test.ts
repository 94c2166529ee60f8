import { expect, test } from 'vitest';
import type { QueueResult } from '../../../../src/core/machine/features/queue/queue-types.ts';
import { type ReplicaCluster, started, type TestNode } from '../replica-cluster.ts';

const DAY_MS = 86_400_000;
const SECOND_TICKS = 100;

function run(cluster: ReplicaCluster, machine: string, body: unknown): unknown {
  const reply = cluster.command(machine, body, { id: cluster.open(), sequence: 1, ackedBelow: 1 });
  if (reply.kind !== 'result') throw new Error(reply.message);
  return reply.result;
}

function sendForTomorrow(cluster: ReplicaCluster): void {
  const due = { delayMs: DAY_MS, dueWallMs: cluster.nowMs + DAY_MS };
  run(cluster, 'kvorum-queue', { kind: 'send', queue: 'q', body: new Uint8Array(1), ...due });
}

function received(cluster: ReplicaCluster): number {
  const command = { kind: 'receive', queue: 'q', max: 9, finishMs: DAY_MS };
  const result = run(cluster, 'kvorum-queue', command) as QueueResult;
  return result.kind === 'received' ? result.messages.length : -1;
}

const followers = (cluster: ReplicaCluster): readonly TestNode[] =>
  [...cluster.nodes.values()].filter((node) => node !== cluster.leader);

function transferTo(cluster: ReplicaCluster, node: TestNode): void {
  cluster.ask(cluster.leader, (caller) => ({ kind: 'transfer', caller, to: node.replica.status().id }));
  cluster.tick(5);
  expect(cluster.leader === node).toBe(true);
}

test('a leader whose clock stays 30 days ahead delivers no message early', () => {
  const cluster = started();
  sendForTomorrow(cluster);
  cluster.leader.wallAheadMs = 30 * DAY_MS;
  cluster.tick(70 * SECOND_TICKS);
  expect(received(cluster)).toBe(0);
});

test('a node that starts with a wrong clock delivers no message early when it becomes the leader', () => {
  const cluster = started();
  sendForTomorrow(cluster);
  const node = followers(cluster)[0]!;
  node.wallAheadMs = 30 * DAY_MS;
  node.restart();
  cluster.introduce(node.replica.status().id);
  cluster.tick(10);
  transferTo(cluster, node);
  expect(received(cluster)).toBe(0);
});

test('with one node down, a wrong clock of the other two delivers no message early', () => {
  const cluster = started();
  sendForTomorrow(cluster);
  cluster.cut.add(followers(cluster)[0]!.replica.status().id);
  cluster.leader.wallAheadMs = 30 * DAY_MS;
  cluster.tick(70 * SECOND_TICKS);
  expect(received(cluster)).toBe(0);
});

test('a message is delivered once most clocks say that it is due, even if the clock of the leader does not', () => {
  const cluster = started();
  sendForTomorrow(cluster);
  for (const node of followers(cluster)) node.wallAheadMs = 2 * DAY_MS;
  cluster.tick(5);
  expect(received(cluster)).toBe(1);
});

test('a single node follows a forward jump of its clock only after a minute', () => {
  const cluster = started();
  for (const node of followers(cluster)) {
    const change = { kind: 'remove', id: node.replica.status().id } as const;
    cluster.ask(cluster.leader, (caller) => ({
      kind: 'change-members',
      caller,
      change: { changes: [change], transition: 'auto' },
    }));
    cluster.tick(10);
    cluster.nodes.delete(change.id);
    cluster.cut.add(change.id);
  }
  expect(cluster.leader.replica.configuration.members.size).toBe(1);
  sendForTomorrow(cluster);
  cluster.leader.wallAheadMs = 30 * DAY_MS;
  cluster.tick(50 * SECOND_TICKS);
  expect(received(cluster)).toBe(0);
  cluster.tick(15 * SECOND_TICKS);
  expect(received(cluster)).toBe(1);
  // The correction of that date counts at once, although the log is ahead of it.
  cluster.leader.wallAheadMs = 0;
  cluster.tick(1);
  const { nowMs } = cluster;
  expect(cluster.leader.replica.clusterWallMs({ monotonicMs: nowMs, wallMs: nowMs })).toBe(nowMs);
});

test('a leader change on an idle cluster delays a TTL by at most three seconds', () => {
  const cluster = started();
  run(cluster, 'kv', { kind: 'put', key: 'k', value: new Uint8Array(1), ttlMs: 20_000 });
  const hasKey = (): boolean => cluster.leader.replica.records.space('kv').size > 0;
  cluster.tick(17 * SECOND_TICKS);
  transferTo(cluster, followers(cluster)[0]!);
  cluster.tick(2.9 * SECOND_TICKS);
  expect(hasKey()).toBe(true);
  cluster.tick(3.2 * SECOND_TICKS);
  expect(hasKey()).toBe(false);
  // Without a TTL, an idle cluster writes nothing.
  cluster.tick(SECOND_TICKS);
  const { lastIndex } = cluster.leader.replica.status();
  cluster.tick(10 * SECOND_TICKS);
  expect(cluster.leader.replica.status().lastIndex).toBe(lastIndex);
});

test('a node ignores a jump of its own clock also before its next turn', () => {
  const cluster = started();
  const { nowMs } = cluster;
  expect(cluster.leader.replica.clusterWallMs({ monotonicMs: nowMs, wallMs: nowMs + DAY_MS })).toBe(nowMs);
});

test('with one node down, a clock that is behind the log is outvoted', () => {
  const cluster = started();
  for (const node of cluster.nodes.values()) node.wallAheadMs = DAY_MS;
  cluster.tick(5);
  sendForTomorrow(cluster);
  const [down, slow] = followers(cluster);
  cluster.cut.add(down!.replica.status().id);
  slow!.wallAheadMs = 0;
  cluster.tick(70 * SECOND_TICKS);
  const now = { monotonicMs: cluster.nowMs, wallMs: cluster.nowMs + DAY_MS };
  expect(cluster.leader.replica.clusterWallMs(now)).toBe(now.wallMs);
});

test.each([
  ['its fast clock is outvoted', DAY_MS, 0, 3],
  ['its slow clock is outvoted', -DAY_MS, 0, 3],
  ['the only other clock is slow', 0, -DAY_MS, 2],
])('a node dates a login correctly if %s', (_, ownMs, otherMs, clocks) => {
  const cluster = started();
  const [other, third] = followers(cluster);
  if (clocks === 2) cluster.cut.add(third!.replica.status().id);
  cluster.leader.wallAheadMs = ownMs;
  other!.wallAheadMs = otherMs;
  cluster.tick(70 * SECOND_TICKS);
  const now = { monotonicMs: cluster.nowMs, wallMs: cluster.nowMs + ownMs };
  expect(cluster.leader.replica.latestWallMs(now)).toBe(cluster.nowMs);
});
