import { expect, test } from 'vitest';
import { LEADER } from '../../../../src/core/machine/features/leader/leader-requests.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { started } from '../replica-cluster.ts';

/** Ticks in the shortest takeover delay, which these tests use. */
const DELAY = 100;
/** Ticks that suffice for a transfer, once it is due. */
const TRANSFER = 20;

/** Starts a cluster of three voters, with functions that act as its operator. */
function setUp() {
  const cluster = started();
  const id = cluster.open();
  let sequence = 0;
  const run = (machine: string, body: unknown) => {
    const stamp = { id, sequence: ++sequence, ackedBelow: sequence };
    expect(cluster.command(machine, body, stamp)).toMatchObject({ kind: 'result' });
  };
  const leader = () => cluster.leader.replica.status().id;
  const first = leader();
  const [preferred, other] = [1, 2, 3].filter((each) => each !== first) as [NodeId, NodeId];
  return {
    cluster,
    run,
    first,
    preferred,
    other,
    prefer: (...members: NodeId[]) => run(LEADER, { kind: 'prefer', members, afterMs: 1_000 }),
    transfer: (to: NodeId) => cluster.ask(cluster.leader, (caller) => ({ kind: 'transfer', caller, to })),
    leaderAfter: (ticks: number) => {
      cluster.tick(ticks);
      return leader();
    },
  };
}

test('a preferred leader takes over after the delay, and stays', () => {
  const { cluster, first, preferred, other, prefer, leaderAfter } = setUp();
  prefer(preferred);
  expect(leaderAfter(DELAY - 5)).toBe(first);
  expect(leaderAfter(TRANSFER)).toBe(preferred);
  const { term } = cluster.leader.replica.status();
  prefer(other, preferred);
  cluster.tick(5 * DELAY);
  expect(cluster.leader.replica.status()).toMatchObject({ id: preferred, term });
});

test('the delay is the same on an idle leader, which handles several ticks in one turn', () => {
  const { cluster, first, preferred, prefer, leaderAfter } = setUp();
  prefer(preferred);
  const ticks = Array.from({ length: 5 }, () => ({ kind: 'tick' }) as const);
  for (let passed = ticks.length; passed < DELAY; passed += ticks.length)
    cluster.give(cluster.leader, ...ticks);
  expect(leaderAfter(0)).toBe(first);
  expect(leaderAfter(TRANSFER)).toBe(preferred);
});

test('a node whose link keeps failing never takes over, but another preferred one does', () => {
  const { cluster, first, preferred, other, prefer, leaderAfter } = setUp();
  prefer(preferred);
  for (let round = 0; round < 5; round++) {
    cluster.tick(DELAY / 2);
    cluster.cut.add(preferred);
    expect(leaderAfter(DELAY / 2)).toBe(first);
    cluster.cut.delete(preferred);
  }
  cluster.cut.add(preferred);
  prefer(preferred, other);
  expect(leaderAfter(DELAY + TRANSFER)).toBe(other);
});

test('the delay doubles each time that the leadership is lost again, under any leader, and resets later', () => {
  const { cluster, first, preferred, other, prefer, transfer, leaderAfter } = setUp();
  prefer(preferred);
  cluster.tick(DELAY + TRANSFER);
  for (const [to, factor] of [
    [other, 2],
    [first, 4],
    [other, 8],
  ] as const) {
    transfer(to);
    expect(leaderAfter(factor * DELAY - 5)).toBe(to);
    expect(leaderAfter(TRANSFER)).toBe(preferred);
  }
  cluster.sleep(3 * 3_600_000);
  transfer(first);
  expect(leaderAfter(DELAY + TRANSFER)).toBe(preferred);
});

test('a member in maintenance mode takes over only after its maintenance', () => {
  const { run, first, preferred, prefer, leaderAfter } = setUp();
  run('kvorum-hold', { kind: 'hold', member: preferred, forMs: 60_000, reason: '' });
  prefer(preferred);
  expect(leaderAfter(3 * DELAY)).toBe(first);
  run('kvorum-hold', { kind: 'release', member: preferred });
  expect(leaderAfter(DELAY + TRANSFER)).toBe(preferred);
});

test('a preferred leader that is low on disk space declines until it has space again', () => {
  const { cluster, first, preferred, prefer, leaderAfter } = setUp();
  prefer(preferred);
  cluster.give(cluster.node(preferred), { kind: 'disk-space', diskSpace: 'low' });
  const { term } = cluster.leader.replica.status();
  cluster.tick(2 * DELAY);
  expect(cluster.leader.replica.status()).toMatchObject({ id: first, term });
  cluster.give(cluster.node(preferred), { kind: 'disk-space', diskSpace: 'ample' });
  expect(leaderAfter(2 * DELAY)).toBe(preferred);
});

test('nothing moves for an id that is no member, or after the preference is cleared', () => {
  const { first, preferred, prefer, leaderAfter } = setUp();
  prefer(9);
  expect(leaderAfter(2 * DELAY)).toBe(first);
  prefer(preferred);
  leaderAfter(DELAY / 2);
  prefer();
  expect(leaderAfter(2 * DELAY)).toBe(first);
});
