import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { buildPatch } from '../../../src/apps/api/operations/build-patch.ts';
import type { DocumentIncrementOptions } from '../../../src/client/collection/writes/increment.ts';
import { nextDocument } from '../../../src/client/collection/writes/next-document.ts';
import { errorMessage } from '../../../src/lib/base/errors.ts';
import type { MemoryStore } from '../../../src/testing/memory/memory-store.ts';
import { cases } from '../../support/cases.ts';
import { defineThings, open } from './fixture.ts';

/** An increment of `count`, and the document that it meets. */
interface Increment {
  /** What is stored as `stats`. With `root`, the counter is a field of the document itself. */
  readonly parent: 'root' | 'object' | 'missing' | 'null' | 'list' | 'text';
  /** The stored counter, if its parent is `root` or `object`. */
  readonly stored: number | string | null | undefined;
  readonly schemaDefault: number | null | undefined;
  readonly by: number;
  readonly options: DocumentIncrementOptions;
}

/** The new value, or why the increment was refused. The HTTP API calls both `no-number` and `out-of-range` `invalid`. */
type Outcome = number | 'in-list' | 'in-scalar' | 'no-number' | 'out-of-range' | 'invalid';

const small = fc.integer({ min: -5, max: 5 });
const increments: fc.Arbitrary<Increment> = fc.record({
  parent: fc.constantFrom('root', 'object', 'missing', 'null', 'list', 'text'),
  stored: fc.oneof(small, fc.constant(undefined), fc.constantFrom(null, 'many', Number.MAX_SAFE_INTEGER)),
  schemaDefault: fc.constantFrom(undefined, 10, null),
  by: small,
  options: fc.record({ initial: small, min: small, max: small }, { requiredKeys: [] }),
});

test('a collection, a transaction and the HTTP API increment as the model does', async () => {
  const store = open();
  await store.collection(defineThings(z.object({ id: z.string() }))).ready();
  await fc.assert(
    fc.property(increments, async (increment) => {
      expect({
        collection: await send(store, increment, 'collection'),
        transaction: await send(store, increment, 'transaction'),
        api: await send(store, increment, 'api'),
      }).toEqual({
        collection: clientModel(increment),
        transaction: clientModel(increment),
        api: apiModel(increment),
      });
    }),
    { numRuns: cases(450) },
  );
});

function clientModel(increment: Increment): Outcome {
  const { parent, schemaDefault, by, options } = increment;
  if (parent === 'list') return 'in-list';
  if (parent === 'text') return 'in-scalar';
  const { initial, min = -Infinity, max = Infinity } = options;
  const stored = storedCounter(increment);
  const start = stored === undefined ? (initial ?? schemaDefault ?? 0) : stored;
  if (typeof start !== 'number') return 'no-number';
  const sum = start + by;
  return !Number.isSafeInteger(sum) || (by < 0 && sum < min) || (by > 0 && sum > max) ? 'out-of-range' : sum;
}

/** The HTTP API has no options. Unlike a client, it refuses a parent that is null, and a counter that defaults to null. */
function apiModel(increment: Increment): Outcome {
  const { parent, stored, schemaDefault } = increment;
  const hasParent = parent === 'root' || parent === 'object';
  if (parent === 'null' || (hasParent && stored === undefined && schemaDefault === null)) return 'invalid';
  const outcome = clientModel({ ...increment, options: {} });
  return typeof outcome === 'number' || outcome === 'in-list' ? outcome : 'invalid';
}

function storedCounter({ parent, stored }: Increment): Increment['stored'] {
  return parent === 'root' || parent === 'object' ? stored : undefined;
}

/** Stores the document, sends the increment, and checks that the document has its result, or is unchanged after a refusal. */
async function send(
  store: MemoryStore,
  increment: Increment,
  path: 'collection' | 'transaction' | 'api',
): Promise<Outcome> {
  const { parent, by, options } = increment;
  const field = parent === 'root' ? 'count' : 'stats.count';
  const things = defineThings(schemaOf(increment));
  const withoutSchema = await store.collections.open('things', { force: true, defaults: false });
  const before = documentOf(increment);
  await withoutSchema.upsert(before, { replace: true });
  const paths = {
    collection: () => store.collection(things).increment('a', field, by, options),
    transaction: () => store.transact((tx) => tx.collection(things).increment('a', field, by, options)),
    // The steps of the API's operation `update`.
    api: () =>
      store.transact(async (tx) => {
        const stored = (await tx.collection(things).get('a')) ?? {};
        const patch = buildPatch(things.shape, stored, { increment: { [field]: by } });
        const updated = nextDocument(things, stored, { kind: 'update', update: patch });
        tx.collection(things).replaceChecked('a', updated);
        return field.split('.').reduce<unknown>((value, name) => Reflect.get(value ?? {}, name), updated);
      }),
  };
  const outcome = await paths[path]().then((sum) => sum as number, refusalOf);
  const after = await withoutSchema.get('a');
  if (typeof outcome === 'number') expect(after).toHaveProperty(field, outcome);
  else expect(after).toEqual(before);
  return outcome;
}

function schemaOf({ parent, schemaDefault }: Increment): unknown {
  const value = z.union([z.number(), z.string(), z.null()]);
  const count = schemaDefault === undefined ? value.optional() : value.default(schemaDefault);
  const stats = z.union([z.object({ count }), z.array(z.number()), z.string()]).nullish();
  return z.object({ id: z.string(), ...(parent === 'root' ? { count } : { stats }) });
}

function documentOf({ parent, stored }: Increment): Record<string, unknown> {
  const counter = stored === undefined ? {} : { count: stored };
  const fields = {
    root: counter,
    object: { stats: counter },
    missing: {},
    null: { stats: null },
    list: { stats: [1] },
    text: { stats: 'none' },
  };
  return { id: 'a', ...fields[parent] };
}

function refusalOf(error: unknown): Outcome {
  const message = errorMessage(error);
  if (/is inside a list|goes through a list/.test(message)) return 'in-list';
  if (message.includes('is inside a value that is not an object')) return 'in-scalar';
  if (message.includes('is no number in the document, or its sum would not be exact')) return 'invalid';
  const reason = (error as { readonly cause?: { readonly reason?: string } }).cause?.reason;
  if (reason === 'not-a-number') return 'no-number';
  if (reason === 'out-of-range') return reason;
  throw error;
}
