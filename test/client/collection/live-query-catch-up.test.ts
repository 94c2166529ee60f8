import { expect, test } from 'vitest';
import { PAGE_DOCUMENTS_MAX } from '../../../src/core/machine/features/collection/collection-limits.ts';
import { fill, open, ticket, tickets } from './fixture.ts';

const WRITES = 20;

test('the initial result of a live query is that of one revision, whatever is written between its pages', async () => {
  const store = open();
  const t = store.collection(tickets);
  const count = PAGE_DOCUMENTS_MAX + 2 * WRITES;
  await fill(t, count);
  await using live = t.watch('byStatus', { equal: ['open'] });
  const first = live.next();
  // Each write removes a ticket of the first page, which the last page cannot show.
  const revisions: number[] = [];
  for (let at = 0; at < WRITES; at++) {
    const { revision } = await store
      .txn()
      .do(t.op.delete(`t${at}`))
      .commit();
    revisions.push(revision);
  }
  const result = [];
  let change = (await first).value;
  for (; change.kind === 'enter'; change = (await live.next()).value) result.push(change.document);
  const done = revisions.filter((revision) => revision <= change.revision).length;
  expect(done).toBeGreaterThan(0);
  expect(result).toEqual(Array.from({ length: count - done }, (_, at) => ticket(done + at)));
});
