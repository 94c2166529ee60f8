import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DeferredReleases } from '../../../src/core/records/deferred-releases.ts';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import type { HeldChanges } from '../../../src/core/records/records.ts';
import type { ByteRange } from '../../../src/lib/base/byte-range.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';

const keys = fc.tuple(fc.constantFrom('a', 'b'), fc.nat(12)).map(([space, key]) => `${space}/${key}`);
/** Arbitrary values. The last kind is too large to be packed. */
const values = fc.oneof(fc.nat(9), fc.string({ maxLength: 40 }), fc.constant('x'.repeat(20_000)));
const changes = fc.array(fc.record({ key: keys, value: fc.option(values, { nil: undefined }) }), {
  maxLength: 12,
});

interface Batch {
  readonly changes: HeldChanges;
  readonly seen: readonly unknown[];
}

function textOf({ bytes, from, to }: ByteRange): string {
  return Buffer.from(bytes.subarray(from, to)).toString('latin1');
}

function contentsOf(batch: HeldChanges): unknown[] {
  return Array.from(batch, (change) => {
    const encoded = change.stamp === 0 ? undefined : textOf(change.encoded(msgpackCodec));
    return [
      change.key,
      textOf(change.keyBytes),
      change.value,
      change.bytes,
      change.stamp,
      change.stampBefore,
      encoded,
    ];
  });
}

test('a batch of changes stays the same until it is closed, whatever happens to the records', async () => {
  const rounds = fc.array(fc.tuple(changes, changes, fc.nat(2)), { maxLength: 12 });
  await fc.assert(
    fc.property(rounds, (list) => {
      const tree = new RecordTree([], { codec: msgpackCodec, openRecordsMax: 2 });
      const batches: Batch[] = [];
      for (const [index, [retained, undone, closed]] of list.entries()) {
        for (const { key, value } of retained) {
          if (value === undefined) tree.delete(key);
          else tree.put(key, value);
        }
        tree.savepoint();
        for (const { key, value } of undone) {
          if (value === undefined) tree.delete(key);
          else tree.put(key, value);
        }
        if (index % 2 === 0) tree.rollback();
        else tree.release();
        const taken = tree.takeForStorage(index);
        batches.push({ changes: taken, seen: contentsOf(taken) });
        for (const { changes: each, seen } of batches.splice(0, closed)) {
          each.close();
          expect(each.length).toBe(seen.length);
          if (seen.length > 0) expect(() => contentsOf(each)).toThrow('closed');
        }
        for (const { changes: each, seen } of batches) expect(contentsOf(each)).toEqual(seen);
      }
    }),
  );
});

test('memory is released immediately, or after the last batch of changes that may use it', () => {
  const released: number[] = [];
  const retained = new DeferredReleases((at) => released.push(at));
  retained.release(1);
  expect(released).toEqual([1]);
  const first = retained.begin();
  retained.release(2);
  const second = retained.begin();
  retained.release(3);
  second();
  expect(released).toEqual([1]);
  first();
  expect(released).toEqual([1, 2, 3]);
  expect(first).toThrow('once');
});
