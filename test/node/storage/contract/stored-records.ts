/** Record changes in the form in which a space reports them, to test the storages that write them. */

import type { Packing } from '../../../../src/core/records/record-packer.ts';
import type { RecordTree } from '../../../../src/core/records/record-tree.ts';
import type { HeldChanges, RecordChange, RecordEntry } from '../../../../src/core/records/records.ts';
import { sizeOf } from '../../../../src/core/records/size-of.ts';
import { stampOf } from '../../../../src/core/records/stamp.ts';
import type { StagedChange } from '../../../../src/core/replica/shared/output.ts';
import { allOf } from '../../../../src/lib/base/byte-range.ts';
import { msgpackCodec } from '../../../../src/lib/codec/msgpack-codec.ts';

export const PACKING: Packing = { codec: msgpackCodec, openRecordsMax: 8 };

/** Creates changes for the records of one state. It remembers the stamp of each record. */
export class StoredRecords {
  readonly #stamps = new Map<string, number>();
  #changes = 0;

  /** Creates the change of a record. A value of undefined deletes the record. */
  change(key: string, value: unknown): RecordChange {
    const bytes = typeof value === 'number' || value instanceof Uint8Array ? sizeOf(value) : 1;
    const slash = key.indexOf('/');
    const keyBytes = allOf(new Uint8Array(Buffer.from(key.slice(slash + 1), 'latin1')));
    const change = { space: key.slice(0, slash), key, keyBytes, value, bytes };
    return {
      ...change,
      ...this.#stamp(key, value),
      encoded: (codec) => allOf(codec.encode(value)),
    };
  }

  staged(key: string, value: unknown): StagedChange {
    const encoded = value === undefined ? undefined : msgpackCodec.encode(value);
    const bytes = value === undefined ? 0 : sizeOf(value);
    return { key, encoded, bytes, ...this.#stamp(key, value) };
  }

  #stamp(key: string, value: unknown): Pick<RecordChange, 'stamp' | 'stampBefore'> {
    const stampBefore = this.#stamps.get(key) ?? 0;
    const stamp = value === undefined ? 0 : stampOf(1, ++this.#changes);
    this.#stamps.set(key, stamp);
    return { stamp, stampBefore };
  }
}

/** Wraps changes in the form in which a tree hands them out. */
export function held(...changes: readonly RecordChange[]): HeldChanges {
  return Object.assign([...changes], { close: () => undefined });
}

/** Lists all records in order. */
export function recordsOf(tree: RecordTree): readonly RecordEntry<unknown>[] {
  return [...tree.range('', undefined)];
}
