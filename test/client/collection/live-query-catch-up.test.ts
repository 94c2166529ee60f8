import { expect, test } from 'vitest';
import { PAGE_DOCUMENTS_MAX } from '../../../src/core/machine/collection/collection-limits.ts';
import { fill, open, ticket, tickets } from './fixture.ts';

const WRITES = 20;

test('the initial result of a live query is that of one revision, whatever is written between its pages', async () => {
  const store = open();
  const t = store.collection(tickets);
  const count = PAGE_DOCUMENTS_MAX + WRITES;
  await fill(t, count);
  await using live = t.watch('byStatus', { equal: ['open'] });
  const first = live.next();
  // Each write moves a ticket from the first page to the last, so pages of different revisions disagree about it.
  const moved = (at: number): ReturnType<typeof ticket> =>
    ticket(at, { createdAt: new Date((count + at) * 1_000) });
  const revisions: number[] = [];
  for (let at = 0; at < WRITES; at++)
    revisions.push(
      (
        await store
          .txn()
          .do(t.op.upsert(moved(at)))
          .commit()
      ).revision,
    );
  const result = [];
  let change = (await first).value;
  for (; change.kind === 'enter'; change = (await live.next()).value) result.push(change.document);
  const done = revisions.filter((revision) => revision <= change.revision).length;
  expect(done).toBeGreaterThan(0);
  expect(result).toEqual([
    ...Array.from({ length: count - done }, (_, at) => ticket(done + at)),
    ...Array.from({ length: done }, (_, at) => moved(at)),
  ]);
});
