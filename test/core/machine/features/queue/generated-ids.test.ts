import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { evictableIdBytes } from '../../../../../src/core/machine/features/queue/custom-ids.ts';
import { dueEviction, messagesShare } from '../../../../../src/core/machine/features/queue/message-budget.ts';
import {
  CUSTOM_ID_TTL_MS,
  RESULT_TTL_MS,
} from '../../../../../src/core/machine/features/queue/queue-limits.ts';
import { runResultBytes } from '../../../../../src/core/machine/features/queue/workflow/run-results.ts';
import { SINCE } from '../../../../../src/core/machine/framework/since.ts';
import type { Untyped } from '../../../../support/untyped.ts';
import { body, Jobs, QUEUE, receiptOf } from './jobs-driver.ts';

function finish(jobs: Jobs, customId: string, generatedId?: string): number {
  const id = jobs.send({ customId, generatedId });
  jobs.run('acknowledge', receiptOf(jobs.receive()[0]));
  return id;
}

const find = (jobs: Jobs, customId: string) =>
  jobs.store.ask<Untyped>(QUEUE, { kind: 'run', queue: 'q', customId });

test('eviction takes only generated IDs without a result, and every ID leaves no record in the end', async () => {
  const step = fc.constantFrom('own', 'with-result', 'without-result', 'evict', 'wait');
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
      const jobs = new Jobs();
      const model = new Map<string, { evictableMs: number; exists: boolean }>();
      for (const [at, kind] of steps.entries()) {
        const { timeMs } = jobs.store;
        if (kind === 'wait') jobs.pass(0.6 * RESULT_TTL_MS);
        else if (kind === 'evict') {
          jobs.store.tick({ evictIds: 0 });
          for (const each of model.values()) each.exists &&= each.evictableMs > timeMs;
        } else {
          finish(jobs, `ü/${at}`, kind === 'own' ? undefined : kind);
          const keptMs = { own: Infinity, 'with-result': RESULT_TTL_MS, 'without-result': 0 }[kind];
          model.set(`ü/${at}`, { evictableMs: timeMs + keptMs, exists: true });
        }
        for (const [id, { exists }] of model)
          expect([id, find(jobs, id).id !== undefined]).toEqual([id, exists]);
      }
      jobs.pass(CUSTOM_ID_TTL_MS);
      expect(jobs.records).toEqual([]);
    }),
  );
});

test('generated IDs take nothing of the budget, and the oldest go when the budget or the store needs their space', () => {
  const jobs = new Jobs();
  for (let at = 0; at < 100; at++) finish(jobs, `id-${at}`, 'without-result');
  jobs.store.tick({ limitRunHistory: 0 });
  const records = jobs.store.tree.space(QUEUE);
  const bytes = evictableIdBytes(records);
  // Only the record of their size remains.
  expect(records.settledBytes - bytes).toBe(23);
  expect(messagesShare(records, bytes)).toBeLessThan(0.01);
  expect(dueEviction(records, 10 * bytes, bytes)).toBeUndefined();
  expect(dueEviction(records, 10 * bytes, 8 * bytes)).toEqual({ evictIds: Math.floor(0.05 * bytes) });
  expect(dueEviction(records, 10 * bytes, 10 * bytes)).toEqual({ evictIds: 0 });
  jobs.store.tick(dueEviction(records, bytes, bytes));
  expect([find(jobs, 'id-50').outcome, find(jobs, 'id-60').outcome]).toEqual([undefined, 'completed']);
});

test('a generated ID counts with its result, and lasts as long, even if that is stored late', () => {
  const jobs = new Jobs();
  jobs.run('configure', { idTtlMs: 1 });
  const id = finish(jobs, 'late', 'with-result');
  expect(runResultBytes(jobs.store.tree.space(QUEUE))).toBeGreaterThan(100);
  jobs.pass(60_000);
  jobs.store.run('kv', { kind: 'put', key: `kvorum/jobs/q/${id}`, value: body, ttlMs: RESULT_TTL_MS });
  jobs.pass(RESULT_TTL_MS - 1);
  jobs.store.tick({ evictIds: 0 });
  jobs.run('free-ids', { expiringWithinMs: CUSTOM_ID_TTL_MS });
  expect(find(jobs, 'late').id).toBe(id);
  jobs.pass(1);
  expect([find(jobs, 'late').id, jobs.summary]).toMatchObject([undefined, { bytes: 0 }]);
});

test('free-ids frees the IDs that expire soon enough, but not those of open jobs', () => {
  const jobs = new Jobs();
  finish(jobs, 'old');
  jobs.pass(1_000);
  finish(jobs, 'new');
  jobs.send({ customId: 'open' });
  jobs.run('free-ids', { expiringWithinMs: CUSTOM_ID_TTL_MS - 1_000 });
  expect(['old', 'new', 'open'].filter((id) => find(jobs, id).id !== undefined)).toEqual(['new', 'open']);
});

test("from protocol 18, the ID of a result counts in the shared budget, but not in its queue's", () => {
  const jobs = new Jobs(SINCE.sharedResultIds - 1);
  const sizes = () => ['q', ''].map((queue) => runResultBytes(jobs.store.tree.space(QUEUE), queue));
  finish(jobs, 'old', 'with-result');
  const [bytes = 0] = sizes();
  expect(bytes).toBeGreaterThan(100);
  jobs.store.tick({ raiseTo: SINCE.sharedResultIds });
  finish(jobs, 'new', 'with-result');
  expect(sizes()).toEqual([bytes, 2 * bytes + 1]);
  jobs.pass(RESULT_TTL_MS);
  expect(sizes()).toEqual([0, 0]);
});
