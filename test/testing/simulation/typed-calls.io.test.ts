import { expect, expectTypeOf, test } from 'vitest';
import {
  command,
  defineMachine,
  event,
  type EventsOf,
  query,
} from '../../../src/core/machine/framework/define-machine.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { callsTo, machineRecords, simulate } from '../../../src/testing/simulation/simulate.ts';
import type { Submit } from '../../../src/testing/simulation/workloads/workload.ts';

const counter = defineMachine({
  name: 'counter',
  commands: {
    add: command({
      fields: { by: field.integer({ min: 0, max: 10 }) },
      apply: (records, { by }) => {
        const value = (records.get<number>('n') ?? 0) + by;
        records.put('n', value);
        return { result: value, events: [{ kind: 'changed', key: 'n', value }] };
      },
    }),
  },
  queries: { read: query({ fields: {}, answer: (records) => records.get<number>('n') ?? 0 }) },
  events: { changed: event<number>() },
});

const run = (next: (submit: Submit) => void): ReturnType<typeof simulate> =>
  simulate({
    seed: 3,
    nodes: 1,
    seconds: 5,
    faults: [],
    machines: [counter],
    workload: { name: 'adding', next: (_, submit) => next(submit) },
  });

const send = (body: unknown): string | undefined =>
  run((submit) => submit({ kind: 'command', machine: 'counter', body })).failure?.detail;

test('a misspelled field or kind in a workload is an error', () => {
  expect(send({ kind: 'add', by: 1 })).toBeUndefined();
  expect(send({ kind: 'add', bye: 1 })).toContain('by');
  expect(send({ kind: 'ad', by: 1 })).toContain('must be one of add');
});

test('calls to a defined state machine are typed, and so are its events', async () => {
  let last = 0;
  const { failure } = run((submit) =>
    callsTo(counter, submit).command({ kind: 'add', by: 1 }, (response) => {
      if (response.kind === 'ok') last = Math.max(last, response.result);
    }),
  );
  expect(failure).toBeUndefined();
  expect(last).toBeGreaterThan(1);
  await using store = memoryStore({ machines: [counter] });
  const watch = store.machine(counter).watch({ key: 'n' });
  await store.machine(counter).command({ kind: 'add', by: 4 });
  const { value } = await watch.next();
  expectTypeOf<EventsOf<NonNullable<typeof counter.definition>>>().toEqualTypeOf<{
    readonly kind: 'changed';
    readonly value: number;
  }>();
  expect(value?.value).toBe(4);
});

test('a command can have a union of result types', async () => {
  const stock = defineMachine({
    name: 'stock',
    commands: {
      take: command({
        fields: { pieces: field.integer({ min: 1, max: 10 }) },
        apply: (records, { pieces }) => {
          const left = (records.get<number>('left') ?? 5) - pieces;
          if (left < 0) return { result: { kind: 'sold-out' }, refused: true };
          records.put('left', left);
          return { result: { kind: 'taken', left }, events: [{ kind: 'taken', key: 'left', value: left }] };
        },
      }),
    },
    queries: {},
  });
  await using store = memoryStore({ machines: [stock] });
  const { result } = await store.machine(stock).command({ kind: 'take', pieces: 3 });
  expect(result.kind === 'taken' && result.left).toBe(2);
  expect((await store.machine(stock).command({ kind: 'take', pieces: 3 })).result).toEqual({
    kind: 'sold-out',
  });
});

test('an invariant sees every command that was acknowledged to a client', () => {
  const seen = new Set<number>();
  for (const seed of [1, 2, 3]) {
    let done = 0;
    const { failure } = simulate({
      seed,
      nodes: 3,
      seconds: 30,
      machines: [counter],
      workload: {
        name: 'adding',
        next: (_, submit) =>
          submit({ kind: 'command', machine: 'counter', body: { kind: 'add', by: 1 } }, ({ kind }) => {
            if (kind === 'ok') done++;
          }),
      },
      invariants: [
        {
          name: 'nothing is lost',
          check: (records) => {
            const stored = machineRecords(records, 'counter').get<number>('n') ?? 0;
            if (stored < done) throw new Error(`${stored} of ${done} are stored`);
            seen.add(stored);
          },
        },
      ],
    });
    expect(failure).toBeUndefined();
  }
  expect(seen.size).toBeGreaterThan(3);
});
