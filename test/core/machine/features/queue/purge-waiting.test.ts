import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { QueueQueryResult } from '../../../../../src/core/machine/features/queue/queue-types.ts';
import { Jobs, QUEUE } from './jobs-driver.ts';

const sent = fc.record(
  {
    group: fc.constantFrom('a', 'b'),
    delayMs: fc.constant(1_000),
    priority: fc.constant(1),
    attempts: fc.constant(1),
  },
  { requiredKeys: [] },
);
const step = fc.oneof(sent, fc.constantFrom('receive', 'fail', 'run', 'signal'));

test('a purge of waiting messages leaves exactly the running and failed ones, and unfinished workflows', () =>
  fc.assert(
    fc.property(fc.array(step, { maxLength: 20, size: 'max' }), (steps) => {
      const jobs = new Jobs();
      const spared: number[] = [];
      for (const each of steps)
        if (each === 'run') spared.push(jobs.send({ workflow: { seed: 'seed' } }));
        else if (each === 'signal') {
          spared.push(jobs.send({ delayMs: 1_000 }));
          jobs.run('signal', { id: spared.at(-1), name: 'go', value: new Uint8Array() });
        } else if (typeof each === 'object') jobs.send(each);
        else
          for (const { id, receipt } of jobs.receive()) {
            spared.push(id);
            if (each === 'fail') jobs.run('give-back', { id, receipt, isFinal: true });
          }
      const list = () => {
        const result = jobs.store.ask<QueueQueryResult>(QUEUE, { kind: 'messages', queue: 'q' });
        return result.kind === 'messages' ? result.messages : [];
      };
      const before = list();
      const left = before.filter(({ id }) => spared.includes(id));
      expect(jobs.run('purge', { waiting: true })).toEqual({
        kind: 'purged',
        count: before.length - left.length,
      });
      expect(list()).toEqual(left);
      const counts = Object.entries(Object(jobs.summary).counts ?? {}).filter(([, count]) => count !== 0);
      const byState = Object.entries(Object.groupBy(left, ({ state }) => state));
      expect(Object.fromEntries(counts)).toEqual(
        Object.fromEntries(byState.map(([state, all]) => [state, all.length])),
      );
    }),
  ));

test('a purge in pages ends at the messages that were there at its start', () => {
  const jobs = new Jobs();
  for (let at = 0; at < 1_001; at++) jobs.send();
  const first = jobs.run('purge', { waiting: true });
  const later = jobs.send();
  expect(jobs.run('purge', { waiting: true, range: Object(first).rest })).toEqual({
    kind: 'purged',
    count: 1,
  });
  expect(jobs.message).toMatchObject({ id: later });
});
