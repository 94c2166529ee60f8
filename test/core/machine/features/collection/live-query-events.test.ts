import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { COLLECTIONS } from '../../../../../src/core/machine/features/collection/collection-requests.ts';
import { LiveQueryEvents } from '../../../../../src/core/machine/features/collection/live-query-events.ts';
import { LiveQueryFilter } from '../../../../../src/core/machine/features/collection/live-query-filter.ts';
import type { StoreEvent } from '../../../../../src/core/machine/framework/command.ts';

const change = (collection: string, before: readonly string[], after: readonly string[]): StoreEvent => ({
  revision: 1,
  machine: COLLECTIONS,
  kind: 'put',
  key: `${collection}/1`,
  value: { key: 1, before, after },
});
const filterOf = (from: string, to: string): LiveQueryFilter =>
  LiveQueryFilter.of({ key: `a#${from}`, to: `a#${to}`, prefix: false })!;

test('the search finds exactly the events that the filter selects, once and in order', async () => {
  const entry = fc.constantFrom('#1', '#2', 'x#', 'x#1', 'x#11', 'x#2', 'y#1');
  const entries = fc.array(entry, { maxLength: 3 });
  const collection = fc.constantFrom('a', 'a', 'ab');
  const event = fc.oneof(
    fc.tuple(collection, entries, entries).map((parts) => change(...parts)),
    fc.tuple(collection, fc.constantFrom('drop', 'drop-index', 'define')).map(([name, kind]) => {
      return { revision: 1, machine: COLLECTIONS, kind, key: `${name}/`, value: 'x' };
    }),
  );
  await fc.assert(
    fc.property(fc.array(event), entry, entry, (drawn, from, to) => {
      const events = drawn.map((each, revision) => ({ ...each, revision }));
      const filter = filterOf(from, to);
      const selects = (each: StoreEvent): boolean => filter.selects(each);
      expect(new LiveQueryEvents(events).candidates(filter).filter(selects)).toEqual(events.filter(selects));
    }),
  );
});

test('a thousand live queries with different ranges each look only at their own events', () => {
  const values = Array.from({ length: 1_000 }, (_, at) => `x#${at}.`);
  const events = values.map((value) => change('a', [], [value]));
  const search = new LiveQueryEvents([...events, { ...change('a', [], values), machine: 'kv' }]);
  expect(values.map((value) => search.candidates(filterOf(value, `${value}\0`)))).toEqual(
    events.map((each) => [each]),
  );
});
