/** `insertMany`: transactions of many inserts. If one is refused, its documents are written one by one. */

import { StoreError } from '../../lib/base/errors.ts';
import { isObject } from '../../lib/base/is-object.ts';
import type { WriteOptions } from '../options.ts';
import { Txn } from '../txn/txn.ts';
import { withCount } from './bulk-writes.ts';
import type { CollectionChannel, PreparedWrite } from './collection-channel.ts';
import { isCollectionRefusal } from './collection-errors.ts';
import type { UpsertOptions } from './transaction-collection.ts';

/** What `insertMany` did with one document. */
export type InsertResult<Document> =
  | { readonly kind: 'inserted' | 'replaced'; readonly document: Document; readonly error?: undefined }
  /** It is invalid, a duplicate, or over the quota. */
  | { readonly kind: 'refused'; readonly error: StoreError; readonly document?: undefined };

/** A transaction has at most this many documents, and ends once their text is this long. */
const BATCH = { documents: 500, characters: 256 * 1024 } as const;

/** A write, and the place of its result. */
type PlacedWrite = readonly [at: number, write: PreparedWrite];

/** Writes the documents in order. An error that it throws has the number of written documents as `count`. */
export async function insertMany(
  channel: CollectionChannel,
  given: Iterable<unknown>,
  { replace, ttlMs }: UpsertOptions,
  call: () => WriteOptions,
): Promise<InsertResult<unknown>[]> {
  if (!isObject(given) || !(Symbol.iterator in given))
    throw new StoreError('BAD_REQUEST', 'insertMany() needs a list of documents');
  const results: InsertResult<unknown>[] = [];
  const batches = batchesOf(given, results, (input) =>
    channel.prepare(replace === true ? 'replace' : 'insert', input, ttlMs),
  );
  try {
    // One batch at a time, so that the first of two duplicates wins.
    for (const batch of batches) await commit(channel, batch, results, call);
    return results;
  } catch (error) {
    throw withCount(error, results.filter(({ kind }) => kind !== 'refused').length);
  }
}

/** Validates the documents, and adds the results of invalid ones. */
function* batchesOf(
  documents: Iterable<unknown>,
  results: InsertResult<unknown>[],
  prepare: (input: unknown) => PreparedWrite,
): Generator<readonly PlacedWrite[], void, undefined> {
  let batch: PlacedWrite[] = [];
  let [at, characters] = [0, 0];
  for (const input of documents) {
    try {
      const prepared = prepare(input);
      batch.push([at, prepared]);
      characters += prepared.write.document.length;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      results[at] = { kind: 'refused', error };
    }
    at++;
    if (batch.length < BATCH.documents && characters < BATCH.characters) continue;
    yield batch;
    [batch, characters] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}

async function commit(
  channel: CollectionChannel,
  batch: readonly PlacedWrite[],
  results: InsertResult<unknown>[],
  call: () => WriteOptions,
): Promise<void> {
  const note = ([at, { document }]: PlacedWrite, created: boolean): void => {
    results[at] = { kind: created ? 'inserted' : 'replaced', document };
  };
  const operations = batch.map((placed) =>
    channel.operation(placed[1].write, (result) => note(placed, result.kind === 'written' && result.created)),
  );
  const { kind } = await new Txn(channel.cluster, [], operations, []).commit(call());
  if (kind !== 'refused') return;
  const settled = await Promise.allSettled(
    batch.map(async (placed) => {
      try {
        note(placed, (await channel.write(placed[1].write, call)).created);
      } catch (error) {
        if (!(error instanceof StoreError && isCollectionRefusal(error.cause))) throw error;
        results[placed[0]] = { kind: 'refused', error };
      }
    }),
  );
  for (const each of settled) if (each.status === 'rejected') throw each.reason;
}
