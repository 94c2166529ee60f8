/** Why a leader refuses a command, and what it attributes to one that it accepts. */

import { expect, onTestFinished, test, vi } from 'vitest';
import type { AnyMachine } from '../../../../src/core/machine/framework/machine.ts';
import { packBatch } from '../../../../src/core/machine/root/batch/batch-requests.ts';
import { type Overrun, TimeLimit } from '../../../../src/core/machine/root/time-limit/time-limit.ts';
import { ANONYMOUS } from '../../../../src/core/machine/store/auth/auth-requests.ts';
import { Raft } from '../../../../src/core/raft/raft.ts';
import { AppliedState } from '../../../../src/core/replica/apply/applied-state.ts';
import { SpaceReclaimer } from '../../../../src/core/replica/maintenance/space-reclaimer.ts';
import { NO_METER } from '../../../../src/core/replica/shared/cost-meter.ts';
import { Leadership } from '../../../../src/core/replica/shared/leadership.ts';
import { AdmissionPrefetcher } from '../../../../src/core/replica/writes/admission-prefetcher.ts';
import { DryRuns } from '../../../../src/core/replica/writes/dry-runs.ts';
import { PendingCommands } from '../../../../src/core/replica/writes/pending-commands.ts';
import { InvariantError } from '../../../../src/lib/base/assert.ts';
import { NO_STAGES } from '../../../../src/lib/metrics/stages.ts';
import type { Untyped } from '../../../support/untyped.ts';
import { members, put, ReplicaCluster, type TestNode } from '../replica-cluster.ts';

/** The store passes on an `InvariantError`, so this one unwinds it like the watchdog, but at once. */
class Hang extends InvariantError {}

class InstantLimit extends TimeLimit {
  override run(limitMs: number, work: () => void): Overrun | undefined {
    try {
      return super.run(limitMs, work);
    } catch (error) {
      if (!(error instanceof Hang)) throw error;
      return { machine: 'custom', what: 'command', kind: '', limitMs, wasStarved: false };
    }
  }
}

/** Hangs on the command `hang`, once it has applied the command `arm`. */
const custom: AnyMachine = {
  name: 'custom',
  parseCommand: (value) => ({ kind: 'parsed', value }),
  parseQuery: (value) => ({ kind: 'parsed', value }),
  apply: (records, command) => {
    if (command === 'arm') records.put('armed', true);
    if (command === 'hang' && records.get('armed') === true) throw new Hang('the command ends');
    return { result: null, events: [] };
  },
  query: () => null,
};

const WATCHDOG = {
  run: (_: number, work: () => void) => work() === undefined,
  nowMs: () => 0,
  cpuMs: () => 0,
};

function start(prepare: Partial<TestNode> = {}) {
  const cluster = new ReplicaCluster();
  for (const node of cluster.nodes.values()) Object.assign(node, prepare).restart();
  for (const id of members) cluster.introduce(id);
  cluster.tick(40);
  const { leader } = cluster;
  const id = cluster.open();
  let sequence = 0;
  /** Gives the leader these commands in one turn. Returns the reply to each, if there is one yet. */
  const send = (
    ...commands: readonly (readonly [machine: string, body: unknown, input?: object])[]
  ): Untyped[] => {
    const inputs: Untyped[] = commands.map(([machine, body, input]) => {
      const command = { machine, body, session: { id, sequence: ++sequence, ackedBelow: 1 } };
      return { kind: 'command', caller: -sequence, command, by: 'internal', ...input };
    });
    cluster.give(leader, ...inputs);
    return inputs.map(({ caller }) => leader.replies.find((reply) => reply.caller === caller));
  };
  return { cluster, leader, id, send };
}

const startTimed = () => start({ machines: [custom], timeLimit: () => new InstantLimit(2, WATCHDOG) });

test('a command that overruns in its dry run is refused, and does not enter the log', () => {
  const { leader, send } = startTimed();
  const refusal = { code: 'MACHINE_FAILED', message: 'overran' } as const;
  const check = vi.spyOn(DryRuns.prototype, 'check');
  onTestFinished(() => check.mockRestore());
  check.mockImplementation(
    (_, all) => new Map(all.flatMap((each) => (each.dryRun ? [[each, refusal]] : []))),
  );
  const { lastIndex } = leader.replica.status();
  expect(send(['custom', 'hang'], ['kv', put('a')])).toMatchObject([
    { code: 'MACHINE_FAILED' },
    { index: lastIndex + 1 },
  ]);
});

test('a leader that cannot apply an entry refuses commands until that entry is skipped', () => {
  const { cluster, leader, send } = startTimed();
  const precautions = [vi.spyOn(DryRuns.prototype, 'overran'), vi.spyOn(Leadership.prototype, 'holdClock')];
  onTestFinished(() => void vi.restoreAllMocks());
  const index = leader.replica.status().lastIndex + 2;
  send(['custom', 'arm'], ['custom', 'hang']);
  cluster.tick(4);
  expect(send(['kv', put('a')])).toMatchObject([
    { code: 'TOO_BUSY', message: expect.stringContaining(`skip ${index}`) },
  ]);
  expect(leader.replica.takeState()?.applied.index ?? 0).toBeLessThan(index);
  for (const precaution of precautions) expect(precaution).toHaveBeenCalled();
});

test('the members agree to skip an entry that none can apply', () => {
  const { cluster, leader, send } = startTimed();
  const index = leader.replica.status().lastIndex + 2;
  send(['custom', 'arm'], ['custom', 'hang']);
  cluster.tick(4);
  const replies = cluster.ask(leader, (caller) => ({ kind: 'skip', caller, index, force: false }));
  cluster.tick(20);
  expect([replies(), send(['kv', put('a')])]).toMatchObject([[{ result: { index } }], [{ kind: 'result' }]]);
});

test('a leader without a quorum refuses commands beyond its limits on their number and bytes', () => {
  const { cluster, leader, send } = start({ limits: { pendingCommandsMax: 3, txnChunkBytes: Infinity } });
  cluster.cut.add(leader.replica.status().id);
  const large = { kind: 'put', key: 'a', value: new Uint8Array(60_000) };
  const messagesOf = (...bodies: readonly unknown[]) =>
    send(...bodies.map((body) => ['kv', body] as const)).map((reply) => reply?.message);
  expect([messagesOf(large), messagesOf(large)].flat()).toEqual([
    undefined,
    'too much of the log is not committed yet',
  ]);
  expect(messagesOf(put('a'), put('b'), put('c'))).toEqual([undefined, undefined, '3 commands wait already']);
});

test('a command, and a write of a batch, is refused from its deadline on', () => {
  const { cluster, send } = start();
  const [now, later] = [cluster.nowMs, cluster.nowMs + 1];
  const batch = packBatch([put('a'), put('b')] as Untyped);
  expect(
    send(
      ['kv', put('a'), { deadlineMs: now }],
      ['kv', put('a'), { deadlineMs: later }],
      ['kv', batch, { writeDeadlinesMs: [now, later] }],
    ),
  ).toMatchObject([
    { code: 'TOO_BUSY' },
    { kind: 'result' },
    { result: [{ code: 'TOO_BUSY' }, expect.any(Number), expect.any(Number), 1] },
  ]);
});

test("a user can neither use nor close another user's session", () => {
  const { send } = start();
  const as = (user: string, machine: string, body: unknown, id?: number): Untyped => {
    const session = id === undefined ? undefined : { id, sequence: 1, ackedBelow: 1 };
    return send([machine, body, { by: { user, address: '' }, command: { machine, body, session } }])[0];
  };
  const { id } = as('ann', 'sessions', { kind: 'open', ttlMs: 60_000 }).result;
  const codesOf = (user: string): readonly unknown[] =>
    [as(user, 'kv', put('a'), id), as(user, 'sessions', { kind: 'close', id })].map(({ code }) => code);
  expect([codesOf('bob'), codesOf('ann')]).toEqual([
    ['SESSION_EXPIRED', 'SESSION_EXPIRED'],
    [undefined, undefined],
  ]);
});

const write = (key: string, bytes = 1, kind = 'put') => ({ kind, key, value: new Uint8Array(bytes) });

test.for(['store', 'disk'])(
  'a full %s accepts only commands that add nothing, or that Kvorum needs',
  (full) => {
    const { cluster, leader, send } = start({ limits: { stateBytesMax: 50_000, txnChunkBytes: Infinity } });
    send(['kv', write('large', full === 'store' ? 50_000 : 1)]);
    if (full === 'disk') cluster.give(leader, { kind: 'disk-space', diskSpace: 'low' });
    const swap = (key: string) => ({ ...write(key, 1, 'compare-and-set'), expect: { version: 0 } });
    const refused = [
      write('a'),
      swap('a'),
      { kind: 'add', key: 'shards/s/assignment', by: 1 },
      write('shards/s/members/m', 1_025),
      write('shards/s/other'),
    ];
    const accepted = [
      write('kvorum/a'),
      write('shards/s/members/m', 1_024),
      write('shards/s/assignment', 1_025),
      swap('shards/s/waiting/1'),
      { kind: 'delete', key: 'a' },
    ];
    const replies = send(...[...refused, ...accepted].map((body) => ['kv', body] as const));
    const message = expect.stringContaining(full === 'store' ? 'stateBytesMax' : 'below its reserve');
    expect(replies).toMatchObject([
      ...refused.map(() => ({ code: 'NO_SPACE', message })),
      ...accepted.map(() => ({ kind: 'result' })),
    ]);
  },
);

const throwing = (error: Error): object => ({
  get field(): never {
    throw error;
  },
});

test('a command that cannot be encoded is refused alone, unless an invariant has failed', () => {
  const { send } = start({ machines: [custom] });
  expect(send(['custom', throwing(new Error('no plain data'))], ['kv', put('a')])).toMatchObject([
    { code: 'BAD_REQUEST' },
    { kind: 'result' },
  ]);
  expect(() => send(['custom', throwing(new InvariantError('a claim'))])).toThrow('a claim');
});

test('a proposal is charged by its size, and its replication is timed until its commit', () => {
  const { cluster, leader, send } = start();
  onTestFinished(() => void vi.restoreAllMocks());
  const log: unknown[] = [];
  vi.spyOn(NO_METER, 'note').mockImplementation((_, __, work) => log.push(work));
  vi.spyOn(NO_METER, 'divide').mockImplementation(() => log.push('divide'));
  vi.spyOn(NO_STAGES, 'ended').mockImplementation((stage) => log.push(stage));
  cluster.cut.add(leader.replica.status().id);
  send(['kv', put('a')], ['kv', { kind: 'put', key: 'a', value: new Uint8Array(256) }]);
  expect(log.splice(0)).toEqual([1, 2, 'propose', 'divide']);
  cluster.cut.clear();
  send(['kv', put('b')]);
  cluster.tick(4);
  const count = (name: string): number => log.filter((each) => each === name).length;
  expect(count('replicate')).toBe(count('propose') + 1);
});

test('a leader that is short of disk space hands over once', () => {
  const { cluster, leader } = start();
  for (const node of cluster.nodes.values()) cluster.give(node, { kind: 'disk-space', diskSpace: 'ample' });
  const transfer = vi.spyOn(Raft.prototype, 'transferLeadership');
  onTestFinished(() => transfer.mockRestore());
  const follower = [...cluster.nodes.values()].find((node) => node !== leader)!;
  const transfersAfter = (node: TestNode, diskSpace: 'low' | 'ample'): number => {
    cluster.give(node, { kind: 'disk-space', diskSpace });
    cluster.tick(3);
    return transfer.mock.calls.length;
  };
  expect([
    transfersAfter(follower, 'low'),
    transfersAfter(follower, 'ample'),
    transfersAfter(leader, 'low'),
  ]).toEqual([0, 0, 1]);
  expect(cluster.leader).not.toBe(leader);
});

test('a leader that has not applied its log queues only the commands that need no credentials', () => {
  const { send } = start();
  const knows = vi.spyOn(AppliedState.prototype, 'knowsPermissions', 'get').mockReturnValue(false);
  onTestFinished(() => knows.mockRestore());
  const users = ['internal', ...[ANONYMOUS, 'ann'].map((user) => ({ user, address: '' }))];
  const replies = send(...users.map((by) => ['kv', put('a'), { by }] as const));
  expect(replies.map(({ code }) => code)).toEqual([undefined, undefined, 'TOO_BUSY']);
});

test('a leader applies its small commands and batches without decoding them', () => {
  const { cluster, leader, send } = start({ limits: { txnChunkBytes: Infinity }, machines: [custom] });
  const proposed = vi.spyOn(PendingCommands.prototype, 'proposed');
  onTestFinished(() => proposed.mockRestore());
  cluster.cut.add(leader.replica.status().id);
  const large = { kind: 'put', key: 'a', value: new Uint8Array(4_096) } as const;
  send(['kv', put('a')], ['kv', large], ['kv', packBatch([large])], ['custom', 'arm']);
  expect(proposed.mock.calls.map(([{ logged }]) => logged !== undefined)).toEqual([true, false, true, false]);
});

test('a command is refused for now while the values that its checks need are on disk', () => {
  const { send } = start();
  const isReady = vi.spyOn(AdmissionPrefetcher.prototype, 'isReady').mockReturnValueOnce(false);
  onTestFinished(() => isReady.mockRestore());
  expect(send(['kv', put('a')], ['kv', put('a')])).toMatchObject([{ code: 'TOO_BUSY' }, { kind: 'result' }]);
});

test('a store that is full of values on disk names that limit', () => {
  const { send } = start();
  onTestFinished(() => void vi.restoreAllMocks());
  for (const method of ['isFull', 'isFullOfValues'] as const)
    vi.spyOn(SpaceReclaimer.prototype, method).mockReturnValue(true);
  expect(send(['kv', put('a')])[0].message).toMatch(/diskValueBytesMax, .* bytes$/);
});
