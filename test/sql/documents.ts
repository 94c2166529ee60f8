import * as fc from 'fast-check';
import { z } from 'zod';
import type { Client } from '../../src/client/client.ts';
import { defineCollection } from '../../src/client/collection/define-collection.ts';
import type { StoreError } from '../../src/lib/base/errors.ts';
import { toTypedJson } from '../../src/lib/codec/typed-json.ts';
import type { SqlSnapshot } from '../../src/sql/sql.ts';

export type Document = { id: string | number } & Record<string, unknown>;

/** Stores documents of any shape under the key `id`. */
export async function store(client: Client, name: string, documents: readonly Document[]): Promise<void> {
  const defined = defineCollection(name, { schema: z.any(), key: 'id' });
  await client.collection(defined).ready();
  for (const result of await client.collection(defined).insertMany(documents))
    if (result.error !== undefined) throw result.error;
}

const name = fc.constantFrom(
  'a',
  'b',
  'c',
  'A',
  '',
  'x y',
  'it\'s "q"',
  'é.😀',
  '$date',
  '$object',
  'n\0',
  'd',
);

/** Every kind of value that a document can hold. DuckDB's binding drops a leading U+FEFF, so no text has one. */
export const anyValue: fc.Arbitrary<unknown> = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3, depthSize: 'medium' },
    fc.constant(null),
    fc.boolean(),
    fc.maxSafeInteger(),
    fc.double().map((number) => number + 0),
    fc.bigInt({ min: -(10n ** 40n), max: 10n ** 40n }),
    fc.bigInt({ min: -9n, max: 9n }),
    fc.string({ unit: 'binary' }).filter((text) => !text.startsWith('\ufeff')),
    fc.constantFrom('1', 'null', '{}', '2026-01-01T00:00:00.000Z', '\\ud83d'),
    fc.date(),
    fc.uint8Array(),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(name, tie('value'), { maxKeys: 3, noNullPrototype: true }),
    fc.array(fc.nat(9), { maxLength: 2 }).map((keys) => new Map(keys.map((key) => [key, new Date(key)]))),
  ),
})).value;

export function manyKeys(count: number, prefix: string = 'k'): Record<string, number> {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}${at}`, at]));
}

/** Returns a statement's result as text, in which the order of rows and fields counts; or the code of its error. */
export function outcomeOf(snapshot: SqlSnapshot, statement: string): Promise<string> {
  return snapshot.query(statement).then(toTypedJson, (error: StoreError) => error.code);
}
