import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type {
  QueueCommand,
  QueueQueryResult,
  ReceivedMessage,
} from '../../../../../src/core/machine/features/queue/queue-types.ts';
import { QueueModel } from '../../../../../src/testing/simulation/checkers/queue-model.ts';
import { cases } from '../../../../support/cases.ts';
import { body, Jobs, QUEUE, receiptOf } from './jobs-driver.ts';

const idsOf = (messages: readonly { readonly id: number }[]): readonly number[] =>
  messages.map(({ id }) => id);

test('higher priorities are delivered first, and ready messages are still listed by id', () => {
  const jobs = new Jobs();
  const ids = [-1, 0, 5, 0, 9, 5].map((priority) => jobs.send({ priority }));
  const listed = jobs.store.ask<QueueQueryResult & { kind: 'messages' }>(QUEUE, {
    kind: 'messages',
    queue: 'q',
    state: 'ready',
  });
  expect(idsOf(listed.messages)).toEqual(ids);
  expect(idsOf(jobs.receive({ max: 9 }))).toEqual([4, 2, 5, 1, 3, 0].map((at) => ids[at]));
});

test('keys take turns with each other and with messages that have no key', () => {
  const jobs = new Jobs();
  for (const key of ['a', 'a', 'a', 'a', '', '', 'b', 'b'])
    jobs.send(key === '' ? {} : { keyLimit: { key } });
  const keys = Array.from({ length: 8 }, () => jobs.receive()[0]?.limitKey ?? '-');
  expect(keys.join('')).toBe('ab-ab-aa');
});

test("a key's backlog is not read to find another key's message", () => {
  const jobs = new Jobs();
  for (let at = 0; at < 1_000; at++) jobs.send({ keyLimit: { key: 'a', concurrency: 1 } });
  jobs.receive();
  const id = jobs.send({ keyLimit: { key: 'b' } });
  const space = jobs.store.tree.space(QUEUE);
  const { reads } = space;
  expect(idsOf(jobs.receive({ max: 9 }))).toEqual([id]);
  expect(space.reads - reads).toBeLessThan(100);
});

test.each([
  ['acknowledge', {}],
  ['give-back', { delayMs: 9_000 }],
  ['give-back', { isFinal: true }],
])('a key at its concurrency limit wakes a consumer only after %s %o', (kind, fields) => {
  const jobs = new Jobs();
  const keyLimit = { key: 'a', concurrency: 1 };
  jobs.send({ keyLimit });
  const [running] = jobs.receive();
  jobs.wait();
  const { revision } = jobs.store;
  const id = jobs.send({ keyLimit });
  expect([jobs.receive(), jobs.wokenSince(revision)]).toEqual([[], 0]);
  jobs.run(kind, { ...receiptOf(running), ...fields });
  expect(jobs.wokenSince(revision)).toBe(1);
  expect(idsOf(jobs.receive())).toEqual([id]);
});

test('each freed slot of a key wakes a consumer', () => {
  const jobs = new Jobs();
  for (let at = 0; at < 6; at++) jobs.send({ keyLimit: { key: 'a', concurrency: 3 } });
  const running = jobs.receive({ max: 3 });
  for (let at = 0; at < 4; at++) jobs.wait();
  const { revision } = jobs.store;
  for (const message of running) jobs.run('acknowledge', receiptOf(message));
  expect(jobs.wokenSince(revision)).toBe(3);
});

test("a key's rate limit outlasts its messages, and wakes a consumer when it allows the next", () => {
  const jobs = new Jobs();
  const keyLimit = { key: 'a', rate: { max: 1, perMs: 1_000 } };
  jobs.send({ keyLimit });
  jobs.run('acknowledge', receiptOf(jobs.receive()[0]));
  jobs.send({ keyLimit });
  jobs.wait();
  const { revision } = jobs.store;
  jobs.pass(999);
  expect(jobs.wokenSince(revision)).toBe(0);
  jobs.pass(51);
  expect(jobs.wokenSince(revision)).toBe(1);
});

const SEND = fc.record(
  {
    kind: fc.constant('send'),
    priority: fc.integer({ min: -1, max: 1 }),
    keyLimit: fc.constantFrom(
      { key: 'a', concurrency: 1 },
      { key: 'a', concurrency: 2 },
      { key: 'b', rate: { max: 2, perMs: 200 } },
      { key: 'c' },
    ),
    group: fc.constant('g'),
    unique: fc.constantFrom('u', 'v'),
    replace: fc.boolean(),
    delayMs: fc.constantFrom(0, 50),
    losses: fc.constantFrom(2, 3),
  },
  { requiredKeys: ['kind'] },
);
const STEP = fc.oneof(
  { arbitrary: SEND, weight: 3 },
  fc.record({
    kind: fc.constant('receive'),
    max: fc.integer({ min: 1, max: 5 }),
    finishMs: fc.constant(150),
  }),
  fc.record({ kind: fc.constantFrom('acknowledge', 'give-back', 'extend'), pick: fc.nat() }),
  fc.record({ kind: fc.constant('pass'), ms: fc.integer({ min: 1, max: 200 }) }),
);

test('any sequence of commands agrees with the model, and a drained queue leaves no record', async () => {
  await fc.assert(
    fc.property(fc.array(STEP, { maxLength: 60, size: 'max' }), (steps) => {
      const jobs = new Jobs();
      const model = new QueueModel();
      const held: ReceivedMessage[] = [];
      const now = () => ({
        timeMs: jobs.store.timeMs,
        wallMs: jobs.store.timeMs + jobs.store.aheadMs,
      });
      const run = (fields: { readonly kind: string }): void => {
        const result = jobs.run(fields.kind, fields);
        expect(model.apply({ queue: 'q', ...fields } as QueueCommand, result, now())).toBe(result.kind);
        if (result.kind === 'received') held.push(...result.messages);
      };
      for (const step of steps) {
        if (step.kind === 'pass') {
          jobs.pass(step.ms);
          model.pass(now());
        } else if (!('pick' in step)) run({ ...step, ...(step.kind === 'send' && { body }) });
        else if (held.length > 0)
          run({
            kind: step.kind,
            ...receiptOf(held[step.pick % held.length]),
            ...(step.kind === 'extend' && { finishMs: 150 }),
          });
      }
      for (let round = 0; round <= steps.length; round++) {
        jobs.pass(1_000);
        for (const message of jobs.receive({ max: 99 })) jobs.run('acknowledge', receiptOf(message));
      }
      jobs.run('purge');
      jobs.pass(1_000);
      expect(jobs.records).toEqual([]);
    }),
    { numRuns: cases(100) },
  );
});
