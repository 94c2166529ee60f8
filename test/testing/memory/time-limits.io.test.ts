import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { command, defineMachine, query } from '../../../src/core/machine/framework/define-machine.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import type { AnyMachine } from '../../../src/core/machine/framework/machine.ts';
import type { Root } from '../../../src/core/machine/root/root.ts';
import { TimeLimit } from '../../../src/core/machine/root/time-limit/time-limit.ts';
import { createTimedRoot } from '../../../src/core/machine/root/time-limit/timed-root.ts';
import type { Records } from '../../../src/core/records/records.ts';
import { VmWatchdog } from '../../../src/lib/process/vm-watchdog.ts';
import { unwatchedNowMs } from '../../../src/lib/process/watch-sources.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { walletV0, walletV1 } from '../simulation/faults/wallet-upgrade.ts';

function forever(): never {
  for (;;);
}

const endless = defineMachine({
  name: 'endless',
  commands: {
    write: command({
      fields: {},
      apply: (records) => {
        for (let count = 0; ; count++) {
          try {
            records.put(`key-${count % 1_000}`, count);
          } catch {
            return { result: 'caught' };
          }
        }
      },
    }),
    remind: command({
      fields: {},
      apply: (records, _, at) => ({ result: records.put('due', at.timeMs + 50) ?? null }),
    }),
    parse: { parse: (): object => forever(), apply: () => ({ result: null }) },
    match: command({
      fields: { text: field.text({ max: 100, pattern: /^(a+)+$/ }) },
      apply: () => ({ result: null }),
    }),
  },
  queries: {
    keys: query({
      fields: {},
      answer: (records) => Array.from(records.range('', undefined), ([key]) => key),
    }),
    read: query({
      fields: {},
      answer: (records) => {
        while (records.get('missing') === undefined);
        return null;
      },
    }),
    step: query({
      fields: {},
      answer: function* () {
        yield;
        forever();
      },
    }),
    yields: query({
      fields: {},
      answer: function* () {
        for (;;) yield;
      },
    }),
  },
  nextDeadlineMs: (records) => records.get<number>('due'),
  expire: forever,
});

const options = { machines: [endless], time: 'virtual', machineTimeMs: 150 } as const;

/**
 * The watchdog's clock. Only inside `limited` does it move, by 1 ms per reading, and only there is work terminated. So a
 * stall of the host cannot fail a finite call, and an endless call has left the store's code long before it is terminated.
 */
const clock = { nowMs: 0, isRunning: false, terminates: false };

beforeEach(() => {
  const watchdog = new VmWatchdog();
  const run = watchdog.run.bind(watchdog);
  vi.spyOn(VmWatchdog.prototype, 'nowMs').mockImplementation(() =>
    clock.isRunning ? ++clock.nowMs : clock.nowMs,
  );
  vi.spyOn(VmWatchdog.prototype, 'cpuMs').mockImplementation(() => unwatchedNowMs());
  vi.spyOn(VmWatchdog.prototype, 'run').mockImplementation((timeoutMs, work) =>
    run(clock.terminates ? timeoutMs : 60_000, work),
  );
});

afterEach(() => void vi.restoreAllMocks());

/** Runs an action that is meant to exceed the time limit. */
async function limited<Result>(
  action: () => Result | Promise<Result>,
  { terminates = true } = {},
): Promise<Result> {
  Object.assign(clock, { isRunning: true, terminates });
  try {
    return await action();
  } finally {
    Object.assign(clock, { isRunning: false, terminates: false });
  }
}

test.for([
  ['command', { kind: 'write' }, 'the command write'],
  ['command', { kind: 'parse' }, 'parse for parse'],
  ['command', { kind: 'match', text: `${'a'.repeat(99)}b` }, 'parse for match'],
  ['query', { kind: 'read' }, 'the query read'],
  ['query', { kind: 'step' }, 'the query step'],
  ['query', { kind: 'yields' }, 'the query yields'],
] as const)('the endless %s %o fails by name, and changes nothing', async ([method, body, name]) => {
  await using store = memoryStore(options);
  // The clock alone fails a query that yields. Its slices are mostly the store's code, which a stall must not terminate.
  const terminates = body.kind !== 'yields';
  await expect(limited(() => store.machine('endless')[method](body), { terminates })).rejects.toMatchObject({
    code: 'MACHINE_FAILED',
    retryable: false,
    message: expect.stringContaining(`${name} of the state machine endless exceeded its time limit`),
  });
  expect((await store.machine(endless).query({ kind: 'keys' })).result).toEqual([]);
  await store.kv.put('after', 'works');
});

test('an endless expire fails the call that advances the time', async () => {
  await using store = memoryStore(options);
  await store.machine(endless).command({ kind: 'remind' });
  await expect(limited(() => store.advance(100))).rejects.toThrow(
    'expire of the state machine endless exceeded its time limit',
  );
  await store.kv.put('after', 'works');
});

function clearDue(records: Records): [] {
  records.delete('due');
  return [];
}

test('a skipped expire resumes once a higher version is active, and not at a restart', async () => {
  await using store = memoryStore(options);
  await store.machine(endless).command({ kind: 'remind' });
  await expect(limited(() => store.advance(100))).rejects.toThrow('exceeded its time limit');
  const keys = async (): Promise<unknown> => (await store.machine(endless).query({ kind: 'keys' })).result;
  await store.upgrade([endless]);
  store.advance(100);
  expect(await keys()).toEqual(['due']);
  await store.upgrade([{ ...endless, version: 1, previous: endless, expire: clearDue }]);
  store.advance(100);
  expect(await keys()).toEqual([]);
});

test('a migration that is endless only after its dry run is stopped, and a higher version corrects it', async () => {
  await using store = memoryStore({ ...options, machines: [walletV0] });
  const wallet = store.machine('wallet');
  await wallet.command({ kind: 'pay', who: 'ada', euros: 2 });
  let calls = 0;
  const faulty = { ...walletV1, migrations: { 1: () => (++calls === 1 ? 0 : forever()) } };
  await expect(limited(() => store.upgrade([faulty]))).rejects.toThrow(/"ada".*exceeded the time limit/);
  await expect(limited(() => wallet.query({ kind: 'read', who: 'ada' }))).rejects.toThrow(
    'exceeded its time limit',
  );
  await expect(limited(() => wallet.command({ kind: 'pay', who: 'ada', euros: 1 }))).rejects.toThrow(
    'time limit',
  );
  expect((await wallet.command({ kind: 'pay', who: 'bob', euros: 1 })).result).toBe(1);
  await store.upgrade([{ ...walletV1, version: 2, previous: faulty }]);
  expect((await wallet.query({ kind: 'read', who: 'ada' })).result).toBe(2);
  expect((await wallet.query({ kind: 'read', who: 'bob' })).result).toBe(1);
});

test('an endless mayGrow, usesReserve or since counts as absent, and keyOf is never called', async () => {
  const raw = { name: 'raw', parseCommand: forever, parseQuery: forever, apply: forever, query: forever };
  const rootWith = (functions: Partial<AnyMachine>, limitMs: number): Root =>
    createTimedRoot([{ ...raw, ...functions }], () => new TimeLimit(limitMs, new VmWatchdog()));
  const sent = { machine: 'raw', session: undefined, body: null };
  const checks = (root: Root): unknown => [
    root.mayGrow(sent),
    root.usesReserve(sent),
    root.versionNeeded(sent),
  ];
  const looping = rootWith({ mayGrow: forever, usesReserve: forever, since: forever, keyOf: forever }, 20);
  expect(await limited(() => checks(looping))).toEqual([true, false, 1]);
  expect(looping.machine('raw')?.keyOf?.(null)).toBeUndefined();
  const finite = rootWith({ mayGrow: () => false, usesReserve: () => true, since: () => 2 }, 60_000);
  expect(checks(finite)).toEqual([false, true, 2]);
});
