/** The rules for custom state machines, as a user's unit test meets them in the in-memory store. */

import { getRandomValues, randomBytes, randomInt, randomUUID, webcrypto } from 'node:crypto';
import { performance as imported } from 'node:perf_hooks';
import { hrtime } from 'node:process';
import { expect, onTestFinished, test } from 'vitest';
import { command, defineMachine, query } from '../../../../../src/core/machine/framework/define-machine.ts';
import { field } from '../../../../../src/core/machine/framework/field.ts';
import type { AnyMachine, At } from '../../../../../src/core/machine/framework/machine.ts';
import type { Records } from '../../../../../src/core/records/records.ts';
import { MEMORY_ADDRESS } from '../../../../../src/testing/memory/memory-cluster.ts';
import { memoryStore, type MemoryStore } from '../../../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../../../support/capture-output.ts';
import { PROTOCOL_12 } from '../../../../support/protocols.ts';
import { until } from '../../../../support/until.ts';
import { Store } from '../../store.ts';

type Code = (records: Records, at: At) => unknown;

/** Runs any code as a command or a query of the state machine `user`. */
class Runner {
  readonly store: MemoryStore;
  #code: Code = () => null;

  constructor(overrides: Partial<AnyMachine> = {}) {
    const machine = defineMachine({
      name: 'user',
      commands: { run: command({ fields: {}, apply: (records, _, at) => this.#code(records, at) as never }) },
      queries: { run: query({ fields: {}, answer: (records) => this.#code(records as Records, {} as At) }) },
    });
    // The time limit is not the subject here, and a stack overflow takes over a second on a busy host.
    // Some tests count the reads of a getter, or keep records in a variable, so each command must run once.
    const options = { time: 'virtual', machineTimeMs: 600_000, checkDeterminism: false } as const;
    this.store = memoryStore({ machines: [{ ...machine, ...overrides }], ...options });
    onTestFinished(() => this.store.close());
  }

  /** `code` returns the whole output of the command. */
  async apply(code: Code): Promise<unknown> {
    this.#code = code;
    return (await this.store.machine('user').command({ kind: 'run' })).result;
  }

  run(code: Code): Promise<unknown> {
    return this.apply((records, at) => ({ result: code(records, at) ?? null }));
  }

  async ask(code: Code): Promise<unknown> {
    this.#code = code;
    return (await this.store.machine('user').query({ kind: 'run' })).result;
  }

  async alarms(): Promise<readonly unknown[]> {
    return (await this.store.status(MEMORY_ADDRESS)).alarms;
  }
}

interface Hall {
  free: number[];
  bytes: Uint8Array;
}

function damage(hall: Hall | undefined): null {
  hall?.free.push(-1);
  hall?.bytes.fill(9);
  return null;
}

test.each([4, 40_000])('changing a value of %i bytes has no effect until it is put', async (length) => {
  const runner = new Runner();
  const hall = (): Hall => ({ free: [5], bytes: new Uint8Array(length) });
  await runner.run((records) => {
    const value = hall();
    records.put('hall', value);
    records.put('list', [value]);
    damage(value);
  });
  const readers: readonly Code[] = [
    (records) => damage(records.get('hall')),
    (records) => damage(records.head<[Hall]>('list', 1)?.[0]),
    (records) => damage([...records.range<Hall>('hall', 'i')][0]?.[1]),
  ];
  for (const read of readers) {
    await runner.run(read);
    await runner.apply((records, at) => ({ result: read(records, at), refused: true }));
    await runner.ask(read);
  }
  expect(await runner.ask((records) => [records.get('hall'), records.get('list')])).toEqual([
    hall(),
    [hall()],
  ]);
  await runner.run((records) => {
    const value = records.get<Hall>('hall');
    value?.free.push(6);
    records.put('hall', value);
  });
  expect(await runner.ask((records) => records.get<Hall>('hall')?.free)).toEqual([5, 6]);
});

test('changing a command, a result or an event changes neither the log entry nor the state', () => {
  const kept = { count: 1 };
  const machine = defineMachine({
    name: 'user',
    commands: {
      run: command({
        fields: { bytes: field.bytes({ max: 9 }) },
        apply: (_, { bytes }) => {
          bytes.fill(9);
          return { result: kept, events: [{ kind: 'kept', key: 'k', value: kept }] };
        },
      }),
    },
    queries: {},
  });
  const store = new Store([machine]).upgrade();
  const session = { id: store.open(), sequence: 1, ackedBelow: 1 };
  const body = { kind: 'run', bytes: new Uint8Array(2) };
  const logged = { machine: 'user', session, body, timeMs: store.timeMs, wallMs: 0 };
  store.root.apply(store.tree, logged, { index: 100, term: 1 });
  kept.count = 2;
  expect(body.bytes).toEqual(new Uint8Array(2));
  const state = JSON.stringify([...store.tree.range('', undefined)]);
  expect(state.match(/"count":\d/g)).toEqual(['"count":1', '"count":1']);
});

test.each([false, true])('records may change during a range (reverse: %s)', async (reverse) => {
  const runner = new Runner();
  const keys = Array.from({ length: 500 }, (_, at) => String(1000 + at));
  await runner.run((records) => keys.forEach((key) => records.put(key, 0)));
  const seen = await runner.run((records) =>
    Array.from(records.range('', undefined, { reverse, limit: 400 }), ([key]) => {
      records.delete(key);
      records.put(`${Number(key) + (reverse ? -1 : 1)}+`, 1);
      return key;
    }),
  );
  expect(seen).toEqual((reverse ? keys.toReversed() : keys).slice(0, 400));
});

const SOURCES: readonly (readonly [string, () => unknown])[] = [
  ['Date.now()', () => Date.now()],
  ['new Date()', () => new Date().getTime()],
  ['new Date()', () => new (class extends Date {})().getTime()],
  ['Date()', () => Date()],
  ['performance.now()', () => performance.now()],
  ['performance.now()', () => imported.now()],
  ['process.hrtime()', () => hrtime()],
  ['process.hrtime.bigint()', () => Number(process.hrtime.bigint())],
  ['Intl.DateTimeFormat without a date', () => new Intl.DateTimeFormat('en').format()],
  ['Intl.DateTimeFormat without a date', () => new Intl.DateTimeFormat('en').formatToParts().length],
  ['Math.random()', () => Math.random()],
  ['crypto.randomUUID()', () => randomUUID()],
  ['crypto.randomUUID()', () => crypto.randomUUID()],
  ['crypto.randomBytes()', () => randomBytes(4)],
  ['crypto.randomInt()', () => randomInt(4)],
  ['crypto.getRandomValues()', () => getRandomValues(new Uint8Array(4))],
  ['crypto.getRandomValues()', () => webcrypto.getRandomValues(new Uint8Array(4))],
];

test.each(SOURCES)('%s fails in a machine, and works outside of it', async (name, source) => {
  const runner = new Runner();
  const failure = {
    code: 'MACHINE_FAILED',
    message: expect.stringContaining(` ${name} differs between nodes: `),
  };
  await expect(runner.run(source)).rejects.toMatchObject(failure);
  await expect(runner.ask(source)).rejects.toMatchObject(failure);
  await expect(
    runner.ask(function* () {
      yield;
      return source();
    }),
  ).rejects.toMatchObject(failure);
  expect(source()).toBeDefined();
});

test('dates from the log stay legal, and are ordinary dates', async () => {
  const runner = new Runner({ version: 1 });
  const result = await runner.run((_, at) => {
    const date = new Date(at.wallMs);
    return [date instanceof Date, date.constructor === Date, Date.parse(date.toISOString()) === at.wallMs];
  });
  expect(result).toEqual([true, true, true]);
});

test('a clock fails in a machine with a version too', async () => {
  await expect(new Runner({ version: 1 }).run(() => Date.now())).rejects.toThrow(
    'Date.now() differs between nodes: use at.timeMs or at.wallMs',
  );
});

function raise(thrown: unknown): never {
  throw thrown;
}

function recurse(records: Records, depth: number): number {
  records.put(`key-${depth}`, { depth });
  return 1 + recurse(records, depth + 1);
}

const cycle: unknown[] = [];
cycle.push(cycle, cycle);

const MISTAKES: Readonly<Record<string, Code>> = {
  'throws null': () => raise(null),
  'throws an object without a prototype': () => raise(Object.create(null)),
  'throws an error whose getter throws': () =>
    raise(Object.defineProperty(new Error('x'), 'name', { get: () => raise(1) })),
  'overflows the stack': (records) => recurse(records, 0),
  'rejects a promise': () => Promise.reject(new Error('later')),
  'returns a rejected promise as its result': () => ({ result: Promise.reject(new Error('later')) }),
  'returns nothing': () => undefined,
  'returns a throwing getter': () => ({
    result: Object.defineProperty({}, 'a', { enumerable: true, get: () => raise(1) }),
  }),
  'returns a bigint': () => ({ result: 1n }),
  'returns a cycle': () => ({ result: cycle }),
  'returns a huge sparse array': () => ({ result: Object.assign([], { length: 2 ** 31 }) }),
  'uses a number as a key': (records) => ({ result: records.get(1 as never) ?? null }),
  'uses a huge key': (records) => records.put('k'.repeat(17 << 20), 1),
};

test.each(Object.entries(MISTAKES))('code that %s fails only its own call', async (_, mistake) => {
  const runner = new Runner();
  await expect(runner.apply(mistake)).rejects.toMatchObject({ code: 'MACHINE_FAILED' });
  await expect(runner.ask(mistake)).rejects.toMatchObject({ code: 'MACHINE_FAILED' });
  expect(await runner.run((records) => [...records.range('', undefined)])).toEqual([]);
});

test('an invalid event, an async generator and records that were kept fail with clear messages', async () => {
  const runner = new Runner();
  await expect(
    runner.apply(() => ({ result: 1, events: [{ kind: 'x', key: 1, value: 1 }] })),
  ).rejects.toThrow('the kind and the key of an event must be strings');
  await expect(runner.ask(async function* () {})).rejects.toThrow('cannot be async');
  await expect(runner.ask((records) => records.put('a', 1))).rejects.toThrow('may change records');
  const kept: Records[] = [];
  await runner.run((records) => kept.push(records));
  await expect(runner.run(() => kept[0]?.put('a', 1))).rejects.toThrow(
    'after the function that got it returned',
  );
});

test('a getter is read once, and the cause of an error is the exception', async () => {
  const runner = new Runner();
  let reads = 0;
  const once = Object.defineProperty({}, 'a', {
    enumerable: true,
    get: () => (reads++ === 0 ? 1 : raise(2)),
  });
  expect(await runner.run(() => once)).toEqual({ a: 1 });
  const cause = new TypeError('the details');
  await expect(runner.run(() => raise(cause))).rejects.toMatchObject({ message: 'user: TypeError', cause });
});

test.each([() => raise(Object.create(null)), () => Promise.reject(new Error('later'))])(
  'a failing parser rejects the request (%#)',
  async (parse) => {
    const commands = { run: { parse, apply: () => ({ result: null }) } };
    await using store = memoryStore({ machines: [defineMachine({ name: 'user', commands, queries: {} })] });
    await expect(store.machine('user').command({ kind: 'run' })).rejects.toMatchObject({
      code: 'BAD_REQUEST',
    });
  },
);

test('a failing `expire` backs off and raises an alarm, until it succeeds or is no longer due', async () => {
  const warnings = captureWarnings();
  let calls = 0;
  const runner = new Runner({
    nextDeadlineMs: (records) => records.get<number>('due'),
    expire: (records) => {
      calls++;
      if (records.get('repaired') === undefined) throw new Error('no luck');
      records.delete('due');
      return [];
    },
  });
  for (const repair of [
    (records) => records.delete('due'),
    (records) => records.put('repaired', 1),
  ] as Code[]) {
    calls = 0;
    await runner.run((records, at) => records.put('due', at.timeMs));
    for (let second = 0; second < 60; second++) {
      runner.store.advance(1_000);
      await runner.store.kv.put('traffic', 'x');
    }
    expect(calls).toBe(10);
    expect(await runner.alarms()).toEqual([
      {
        code: 'MACHINE_FAILED',
        kind: 'machine-failed',
        message: expect.stringContaining('user do not run, because expire fails with Error: no luck'),
      },
    ]);
    await runner.run(repair);
    runner.store.advance(30_000);
    expect(await runner.alarms()).toEqual([]);
  }
  await until('it is reported', () => warnings.length > 0);
  expect(warnings.map(({ message }) => message)).toEqual(['user: expire failed: Error: no luck']);
});

test('an invalid deadline raises an alarm, and hides no other deadline', async () => {
  const warnings = captureWarnings();
  const runner = new Runner({ nextDeadlineMs: () => NaN, expire: () => [] });
  await runner.store.kv.put('short', 'x', { ttlMs: 1_000 });
  runner.store.advance(1_000);
  expect(await runner.store.kv.get('short')).toBeUndefined();
  expect(await runner.alarms()).toMatchObject([{ message: expect.stringContaining('nextDeadlineMs fails') }]);
  await until('it is reported', () => warnings.length > 0);
});

test('before cluster version 13, failures are replicated as earlier releases replicate them', () => {
  const run = { parse: () => ({}), apply: () => Promise.reject(new Error('later')) as never };
  const store = new Store([
    defineMachine({ name: 'user', commands: { run }, queries: {}, expire: () => raise(1) }),
  ]);
  store.tick({ raiseTo: PROTOCOL_12, enable: ['user'] });
  store.timeMs++;
  expect(store.outcome('user', { kind: 'run' })).toMatchObject({
    message: 'user: PlainnessError: a record or result holds undefined, which is no plain value',
  });
  expect(store.tree.get('root/expire-backoff/user')).toBeUndefined();
});
