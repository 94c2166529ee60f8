import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { QueryOutcome } from '../../../../../src/core/machine/root/execute-query.ts';
import { RecordTree } from '../../../../../src/core/records/record-tree.ts';
import { msgpackCodec } from '../../../../../src/lib/codec/msgpack-codec.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import type { Untyped } from '../../../../support/untyped.ts';
import { Store } from '../../store.ts';

const keys = fc.constantFrom('a', 'ab', 'b', 'b\u00e4', 'c', 'd'.repeat(200));
const changes = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant('put'),
      key: keys,
      value: fc.uint8Array({ maxLength: 300, size: 'max' }),
    }),
  },
  fc.record({
    kind: fc.constant('put'),
    key: keys,
    value: fc.constant(new Uint8Array(20_000)),
    ttlMs: fc.constant(9e9),
  }),
  fc.record({ kind: fc.constant('put'), key: keys, value: fc.constant(new Uint8Array(900_000)) }),
  fc.record({ kind: fc.constant('delete'), key: keys }),
);
const ranges = fc.record(
  {
    kind: fc.constant('range'),
    from: fc.constantFrom('', 'a', 'ab', 'bb'),
    to: fc.constantFrom('a', 'b', 'c', 'z'),
    limit: fc.integer({ min: 1, max: 5 }),
    revision: fc.integer({ min: 1, max: 30 }),
    reverse: fc.boolean(),
    keysOnly: fc.boolean(),
    countOnly: fc.boolean(),
    modRevisionMin: fc.integer({ min: 1, max: 20 }),
  },
  { requiredKeys: ['kind', 'from'] },
);

/** Revision 2 has a key that is deleted later, and revision 4 has none. */
const SOME_CHANGES: Untyped = [
  ...['a', 'b'].map((key) => ({ kind: 'put', key, value: Uint8Array.of(1) })),
  { kind: 'delete', key: 'a' },
  ...['c', 'b'].map((key) => ({ kind: 'put', key, value: Uint8Array.of(2) })),
];
const SOME_RANGES: Untyped = [{}, { revision: 2 }, { revision: 4, from: 'b' }].flatMap((at) =>
  [
    {},
    { reverse: true },
    { keysOnly: true },
    { countOnly: true },
    { sortBy: 'modRevision' },
    { modRevisionMin: 3 },
  ].map((option) => ({ kind: 'range', from: '', ...at, ...option })),
);

test('a pre-encoded range result equals the ordinary result, despite concurrent changes', async () => {
  await fc.assert(
    fc.property(
      fc.array(changes, { maxLength: 30, size: 'max' }),
      fc.array(changes, { maxLength: 4 }),
      fc.array(ranges, { minLength: 1, maxLength: 6 }),
      (before, during, queries) => {
        const store = new Store(builtInMachines()).upgrade();
        store.tree = new RecordTree(store.tree.range('', undefined), {
          codec: msgpackCodec,
          openRecordsMax: 2,
        });
        for (const change of before) store.run('kv', change);
        const bodies = queries.map((query) => {
          const parsed = store.root.parseQuery('kv', query);
          return parsed.kind === 'parsed' ? parsed.value : expect.fail('the range is well-formed');
        });
        const expected = bodies.map((body) => store.root.query(store.tree, 'kv', body));
        const open = bodies.map((body) => store.root.openQuery(store.tree, 'kv', body, msgpackCodec));
        for (const change of during) store.run('kv', change);
        for (const [at, query] of open.entries()) {
          let outcome: QueryOutcome | undefined;
          while (outcome === undefined) outcome = query.advance(1);
          query.close();
          expect(sent(outcome)).toEqual(sent(expected[at]));
        }
      },
    ),
    { numRuns: 15, examples: [[SOME_CHANGES, [], SOME_RANGES]] },
  );
});

/** Returns the result as the client receives it. */
function sent(outcome: QueryOutcome | undefined): unknown {
  return outcome?.kind === 'answered' ? msgpackCodec.decode(msgpackCodec.encode(outcome.result)) : outcome;
}
