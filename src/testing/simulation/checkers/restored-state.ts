import type { RecordTree } from '../../../core/records/record-tree.ts';
import { sizeOfRecord } from '../../../core/records/size-of.ts';
import { RangeReader } from '../../../core/replica/snapshots/range-reader.ts';
import { decodeRecords } from '../../../core/replica/snapshots/snapshot-chunk.ts';
import { msgpackCodec as codec } from '../../../lib/codec/msgpack-codec.ts';
import { deepEqual } from '../deep-equal.ts';
import { claim } from '../violation.ts';

const NAME = 'a restored state is equal';

/**
 * Checks that the records, encoded as in a backup, decode to the values and sizes that the tree has.
 *
 * @throws Violation
 */
export function checkRestoredState(tree: RecordTree): void {
  const view = tree.view();
  const reader = new RangeReader({ view, codec, digest: () => new Uint8Array(), chunkBytes: Infinity });
  const { range, data, sizes } = reader.next();
  view.close();
  const records = decodeRecords(codec, range, data) ?? [];
  claim(records.length === tree.size, NAME, () => `it has ${records.length} of ${tree.size} records`);
  for (const [at, [key, encoded]] of records.entries()) {
    const value = codec.decode(encoded);
    const isEqual = sizeOfRecord(value) === sizes[at] && deepEqual(value, tree.get(key));
    claim(isEqual, NAME, () => `the record ${JSON.stringify(key)} is restored as ${JSON.stringify(value)}`);
  }
}
