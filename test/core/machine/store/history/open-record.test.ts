/** Which revisions share a record is replicated state, so each node must draw the same boundaries. */

import { expect, test } from 'vitest';
import {
  HISTORY,
  openRecord,
  PACKED_BYTES_MAX,
  RECORD_BYTES_MAX,
} from '../../../../../src/core/machine/store/history/open-record.ts';
import { newRevision } from '../../../../../src/core/machine/store/history/revision-record.ts';
import { RecordTree } from '../../../../../src/core/records/record-tree.ts';
import { sizeOf } from '../../../../../src/core/records/size-of.ts';

const revisionOf = (bytes: number) =>
  newRevision('kv', [{ kind: 'put', key: 'a', value: new Uint8Array(bytes) }]);
const SMALL = revisionOf(0).bytes;

/** Appends revisions of these sizes, and returns the number of revisions in each record. */
function lengthsOf(
  sizes: readonly number[],
  { revisionsMax = 10_000, isPacked = true, settles = false },
): unknown {
  const records = new RecordTree().space(HISTORY);
  for (const [last, bytes] of sizes.entries()) {
    const open = openRecord(records, last, { revisionsMax }, isPacked ? bytes : 0);
    open.append(revisionOf(bytes - SMALL));
    if (settles || open.isFull) records.settle();
  }
  return Array.from(records.range<readonly unknown[]>('', undefined), ([, record]) => record.length);
}

const smallOnes = (length: number): readonly number[] => Array.from({ length }, () => SMALL);
/** Returns the size of a revision that, with a small one, makes a record of this size. */
const filling = (bytes: number): number => bytes - SMALL - sizeOf([]);

test.for<readonly [readonly number[], object, readonly number[]]>([
  [smallOnes(33), {}, [32, 1]],
  [smallOnes(3), { revisionsMax: 32 }, [2, 1]],
  [smallOnes(2), { revisionsMax: 1 }, [1, 1]],
  [[SMALL, filling(PACKED_BYTES_MAX), SMALL], {}, [2, 1]],
  [[SMALL, filling(PACKED_BYTES_MAX + 1)], {}, [1, 1]],
  [[2 * PACKED_BYTES_MAX, SMALL], {}, [1, 1]],
  [[SMALL, filling(RECORD_BYTES_MAX - 1), SMALL], { isPacked: false }, [3]],
  [[SMALL, filling(RECORD_BYTES_MAX), SMALL], { isPacked: false }, [2, 1]],
])(
  'a record ends at the same revision, whether or not it was stored in between (%#)',
  ([sizes, options, lengths]) => {
    for (const settles of [false, true]) expect(lengthsOf(sizes, { ...options, settles })).toEqual(lengths);
  },
);
