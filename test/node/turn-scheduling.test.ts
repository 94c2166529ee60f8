/** When a `TurnLoop` runs a turn, and in which order it executes the output, with a replica that the test scripts. */

import { setImmediate as nextRound } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { StateInterruptedError } from '../../src/core/machine/root/time-limit/time-limit.ts';
import { UnreadableValueError } from '../../src/core/records/cold-values.ts';
import { DISK_LIMITS } from '../../src/node/disk/disk-limits.ts';
import { TurnLoop } from '../../src/node/turn-loop.ts';
import { StoppedClock } from '../support/stopped-clock.ts';
import type { Untyped } from '../support/untyped.ts';

const TICK = { kind: 'tick' };
const COMMAND = {
  kind: 'command',
  caller: 1,
  command: { machine: 'kv', body: { kind: 'delete', key: 'a' } },
};
const message = (kind: string, fields: object = {}) => ({
  kind: 'message',
  message: { kind, entries: [], ...fields },
});

function setUp(limits: object = {}) {
  const log: string[] = [];
  const raft = { id: 1, leader: 1 as number | undefined, commitIndex: 5, lastIndex: 5 };
  const replica: Untyped = {
    pendingCommands: 0,
    output: {},
    inspect: () => raft,
    written: (id: number) => [`acknowledge ${id}`],
    turn: (inputs: readonly Untyped[]) => {
      log.push(['turn', ...inputs.map(({ kind }) => kind)].join(' '));
      return { send: [], replies: [], watches: [], ...replica.output };
    },
  };
  const disk: Untyped = {
    logWrites: 0,
    stateWrites: 0,
    writesSync: true,
    execute: (_: unknown, isWritten = false) =>
      replica.output.write && log.push(isWritten ? 'rest' : 'write'),
    writeLogSync: () => log.push('sync') > 0 && disk.writesSync,
  };
  const waitsMs: number[] = [];
  const gate: Untyped = { interrupted: (ms: number) => log.push(`interrupted ${ms}`) };
  const loop = new TurnLoop({
    replica,
    disk,
    gate,
    limits: { ...DISK_LIMITS, ...limits },
    ticksPerTurn: 2,
    stages: {
      nowMs: () => performance.now(),
      ended: (_: string, sinceMs: number) => waitsMs.push(performance.now() - sinceMs),
    },
    onOutput: () => replica.output.write && log.push('output'),
    onWritten: (messages: readonly string[]) => log.push(...messages),
    onRefused: ([{ code }]: Untyped) => log.push(code),
    onInterrupted: ({ name }: Error) => log.push(name),
  } as Untyped);
  onTestFinished(() => loop.stop());
  /** Pushes the inputs, and returns what has happened by the end of this event-loop iteration. */
  const run = async (...inputs: readonly Untyped[]): Promise<readonly string[]> => {
    for (const input of inputs) loop.push(input);
    await nextRound();
    return log.splice(0);
  };
  const makeSerial = async (): Promise<void> => {
    for (let turns = 0; turns < 4; turns++) await run(COMMAND);
  };
  return { loop, log, raft, replica, disk, gate, waitsMs, run, makeSerial };
}

test.for([
  ['heartbeat-request', []],
  ['heartbeat-response', []],
  ['append-request', []],
  ['append-accepted', []],
  ['append-rejected', ['turn tick']],
  ['vote-request', ['turn tick']],
] as const)('after the message %s, a tick causes %j', async ([kind, turns]) => {
  const { run } = setUp();
  await run(message(kind));
  expect(await run(TICK)).toEqual(turns);
});

test.for([
  ['append-accepted', 5, 5, []],
  ['append-accepted', 4, 5, ['turn message']],
  ['append-accepted', 5, 4, ['turn message']],
  ['heartbeat-response', 5, 5, ['turn message']],
] as const)(
  '%s up to %i, with the commit index %i of 5 entries, causes %j',
  async ([kind, matchIndex, commitIndex, turns]) => {
    const { run, raft } = setUp();
    raft.commitIndex = commitIndex;
    expect(await run(message(kind, { matchIndex }))).toEqual(turns);
  },
);

test.for([
  [1, ['turn']],
  [undefined, ['turn']],
  [2, ['turn command']],
] as const)('with a busy log and the leader %s, a command of node 1 causes %j', async ([leader, turns]) => {
  const { run, raft, disk } = setUp({ logWritesMax: 2 });
  raft.leader = leader;
  disk.logWrites = 2;
  expect([await run(COMMAND), await run()]).toEqual([turns, []]);
});

test('held commands have a limit, and their wait counts from the first', async () => {
  using clock = StoppedClock.ofServers();
  const { run, disk, waitsMs } = setUp({ heldCommandsMax: 2, logWritesMax: 1, commandsPerTurnMax: 1 });
  for (let rounds = 0; rounds < 2; rounds++) {
    disk.logWrites = 1;
    await run(COMMAND);
    clock.advance(7);
    expect(await run(COMMAND, COMMAND)).toEqual(['TOO_BUSY', 'turn']);
    disk.logWrites = 0;
    expect([await run(TICK), await run(), await run()]).toEqual([
      ['turn tick command'],
      ['turn command'],
      [],
    ]);
  }
  await run(TICK);
  expect(waitsMs).toEqual([7, 7, 7, 7]);
});

test.for<readonly [object, boolean, readonly string[]]>([
  [{}, true, ['sync', 'output', 'rest', 'acknowledge 3']],
  [{ send: [1] }, true, ['output', 'sync', 'rest', 'acknowledge 3']],
  [{ replies: [1] }, false, ['output', 'sync', 'write']],
  [{ watches: [1] }, false, ['output', 'sync', 'write']],
])(
  'under serial load, the output %j with a synchronous write (%s) is executed as %j',
  async ([output, writesSync, steps]) => {
    const { run, replica, disk, makeSerial } = setUp();
    replica.output = { ...output, write: { id: 3 } };
    disk.writesSync = writesSync;
    expect(await run(COMMAND)).toEqual(['turn command', 'write', 'output']);
    await makeSerial();
    expect(await run(COMMAND)).toEqual(['turn command', ...steps]);
    replica.output = {};
    expect(await run(COMMAND)).toEqual(['turn command']);
  },
);

test('a synchronous write that commits its entry is followed by a turn at once', async () => {
  const { loop, log, replica, makeSerial } = setUp();
  await makeSerial();
  Object.assign(replica, { output: { write: { id: 3 } }, hasMore: true });
  loop.push(COMMAND as Untyped);
  loop.runNow();
  expect(log.slice(-4)).toEqual(['acknowledge 3', 'turn', 'write', 'output']);
});

test('under serial load, only a request that follows a pause is handled before the end of the iteration', async () => {
  using clock = StoppedClock.ofServers();
  const { loop, log, run, makeSerial } = setUp();
  await makeSerial();
  const turnsAfterPause = async (pauseMs: number): Promise<number> => {
    await run();
    clock.advance(pauseMs);
    loop.push(COMMAND as Untyped);
    await new Promise((resolve) => process.nextTick(resolve));
    return log.length;
  };
  expect([await turnsAfterPause(1), await turnsAfterPause(0)]).toEqual([1, 0]);
});

test('a commit is announced once it has waited for the delay, unless a later message has carried it', async () => {
  using clock = StoppedClock.ofServers();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const { loop, run, replica } = setUp({ commitNoticeDelayMs: 10 });
  const wait = (ms: number): Promise<readonly string[]> => {
    clock.advance(ms);
    vi.advanceTimersByTime(ms);
    return run();
  };
  const turnWith = (hasCommitNotice: boolean): Promise<unknown> => {
    replica.hasCommitNotice = hasCommitNotice;
    return run(COMMAND);
  };
  await turnWith(true);
  await wait(6);
  for (const hasNotice of [false, true]) await turnWith(hasNotice);
  expect(await wait(4)).toEqual([]);
  await turnWith(true);
  expect([await wait(5), await wait(1)]).toEqual([[], ['turn commit-notice']]);
  await turnWith(false);
  expect(await wait(10)).toEqual([]);
  await turnWith(true);
  expect(vi.getTimerCount()).toBe(1);
  loop.stop();
  expect(vi.getTimerCount()).toBe(0);
});

test('the gate learns the duration of a turn that has interrupted its priority', async () => {
  using _ = StoppedClock.ofServers();
  const { run, gate } = setUp();
  gate.hasPriority = true;
  expect(await run(TICK, TICK)).toEqual(['turn tick tick', 'interrupted 0']);
});

test.for([StateInterruptedError, UnreadableValueError])('after a %o, no further turn runs', async (type) => {
  const { run, replica } = setUp({ heldCommandsMax: 1 });
  const error: Error = Object.create(type.prototype, { name: { value: 'reported' } });
  replica.turn = () => {
    throw error;
  };
  expect([await run(TICK), await run(COMMAND, COMMAND)]).toEqual([['reported'], []]);
});

test('a stop cancels the due turn, and runNow runs none that is not due', async () => {
  const { loop, run } = setUp();
  loop.runNow();
  loop.push(TICK as Untyped);
  loop.stop();
  expect(await run()).toEqual([]);
});

test('a new loop waits for all ticks of a turn while connections have priority', async () => {
  const { run, gate } = setUp();
  gate.hasPriority = true;
  expect(await run(TICK)).toEqual([]);
});
