import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RecordTree } from '../../../src/core/records/record-tree.ts';

const bound = fc.oneof(fc.nat(3000).map(String), fc.constantFrom('', '5', '\u00ff'));
const step = fc.record({ from: fc.nat(2500), count: fc.nat(400), isDeleted: fc.boolean() });

test('count returns the number of records in a range', async () => {
  await fc.assert(
    fc.property(
      fc.array(step, { maxLength: 12 }),
      bound,
      fc.option(bound, { nil: undefined }),
      (steps, from, to) => {
        const space = new RecordTree().space('a');
        for (const { from: first, count, isDeleted } of steps) {
          for (let key = first; key < first + count; key++) {
            if (isDeleted) space.delete(String(key));
            else space.put(String(key), 1);
          }
          const found = [...space.range(from, to)].length;
          expect(space.count(from, to)).toBe(found);
          const view = space.view();
          for (let key = 0; key < 100; key++) space.delete(String(key));
          expect(view.count(from, to)).toBe(found);
          view.close();
        }
      },
    ),
  );
});

test('rows of deleted records are reused, even if some view is always open', () => {
  const space = new RecordTree().space('a');
  let last = space.view();
  for (let round = 0; round < 50; round++) {
    for (let key = 0; key < 10; key++) space.put(`${round}/${key}`, 1);
    const next = space.view();
    last.close();
    last = next;
    for (let key = 0; key < 10; key++) space.delete(`${round}/${key}`);
  }
  expect(space.table.rows).toBeLessThanOrEqual(40);
});
