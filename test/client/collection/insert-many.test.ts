/** `insertMany` has the same effect and results as writing its documents one after the other. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import { open, ticket, tickets } from './fixture.ts';

const document = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.tuple(fc.nat(9), fc.nat(15)).map(([id, email]) => ticket(id, { email: `${email}@a` })),
  },
  fc.constantFrom(ticket(1, { status: 'lost' }), ticket(2, { id: 'k'.repeat(2_000) })),
);

test('each document has the result of a single write', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.array(document, { maxLength: 8 }), fc.boolean()), { maxLength: 3 }),
      fc.constantFrom(3, 100),
      async (calls, documentsMax) => {
        await using one = memoryStore();
        await using other = memoryStore();
        for (const store of [one, other]) await store.collections.limit('tickets', { documentsMax });
        const [many, single] = [one.collection(tickets), other.collection(tickets)];
        for (const [documents, replace] of calls) {
          const expected = [];
          for (const each of documents) {
            const write = replace
              ? single.upsert(each, { replace })
              : single.insert(each).then(() => ({ created: true }));
            expected.push(
              await write.then(
                ({ created }) => (created ? 'inserted' : 'replaced'),
                ({ code }: StoreError) => code,
              ),
            );
          }
          const results = await many.insertMany(documents, { replace });
          expect(results.map(({ kind, error }) => error?.code ?? kind)).toEqual(expected);
        }
        expect((await many.query('id')).documents).toEqual((await single.query('id')).documents);
      },
    ),
    { numRuns: cases(120) },
  );
});

test('of two duplicates in different batches the first wins, and a failure reports the count', async () => {
  const t = open().collection(tickets);
  const documents = Array.from({ length: 1_200 }, (_, at) =>
    ticket(at === 1_100 ? 7 : at, { email: `${at}@a` }),
  );
  const results = await t.insertMany(documents);
  expect(results.flatMap(({ error }, at) => (error === undefined ? [] : [at, error.code]))).toEqual([
    1_100,
    'DUPLICATE',
  ]);
  expect(results[7]).toEqual({ kind: 'inserted', document: await t.get('t7') });
  const stop = new AbortController();
  function* more() {
    for (let at = 0; at < 600; at++) yield ticket(2_000 + at);
    stop.abort();
  }
  await expect(t.insertMany(more(), { signal: stop.signal })).rejects.toMatchObject({
    code: 'ABORTED',
    count: 500,
  });
  expect(await t.count()).toBe(1_199 + 500);
  await expect(t.insertMany(ticket(1) as never)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});
