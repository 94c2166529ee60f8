import type { Position } from '../../../core/raft/entry.ts';
import type { RecordChange } from '../../../core/records/records.ts';
import { present } from '../../../lib/base/assert.ts';
import type { Codec } from '../../../lib/base/codec.ts';
import { StoreError } from '../../../lib/base/errors.ts';

/**
 * A summary of all records, stored with every batch: the applied log position, the record count, and the sum of the records'
 * version stamps modulo 2^32. LevelDB can silently lose records or resurrect older versions; this summary detects both.
 */
export interface StateCheckpoint extends Readonly<Tally> {
  readonly applied: Position;
  /** Number of the first block of each age (storage generation), oldest first; see `StorageAges`. */
  readonly ages: readonly number[];
}

/** Version stamps of a record after and before a change; 0 means that the record does not exist. */
type StampChange = Pick<RecordChange, 'stamp' | 'stampBefore'>;

/** Number of the first block in a database. */
export const FIRST_BLOCK = 1;

export const EMPTY_CHECKPOINT: StateCheckpoint = {
  applied: { index: 0, term: 0 },
  count: 0,
  sum: 0,
  ages: [FIRST_BLOCK],
};

/** Total number of records, and the sum of their version stamps. */
export interface Tally {
  count: number;
  sum: number;
}

/** Updates the record count and the sum of version stamps for one change. */
export function addToTally(tally: Tally, { stamp, stampBefore }: StampChange): void {
  tally.count += (stamp === 0 ? 0 : 1) - (stampBefore === 0 ? 0 : 1);
  tally.sum = (tally.sum + stamp - stampBefore) >>> 0;
}

/** Encodes a `StateCheckpoint` in the current format. */
export function encodeCheckpoint(codec: Codec, { applied, count, sum, ages }: StateCheckpoint): Uint8Array {
  return codec.encode([FORMAT, applied.index, applied.term, count, sum, ...ages]);
}

/** Decodes a `StateCheckpoint`, in any format that was ever stored. @throws StoreError DIRECTORY_MISMATCH */
export function decodeCheckpoint(codec: Codec, bytes: Uint8Array): StateCheckpoint {
  const fields = codec.decode(bytes) as number[];
  // The oldest format has one row per record, and no blocks.
  if (fields[0] === FORMAT_OF_ROWS) fields.push(FIRST_BLOCK);
  // This format has exactly two ages (storage generations), and stores only the second one's first block number.
  else if (fields[0] === FORMAT_OF_TWO_AGES) fields.splice(AGES_AT, 0, FIRST_BLOCK);
  else if (fields[0] !== FORMAT)
    throw new StoreError(
      'DIRECTORY_MISMATCH',
      `the state has format ${fields[0]}, which is from another release`,
      { advice: 'Start the node with the release that last used this directory. Its data is intact.' },
    );
  const field = (at: number): number => present(fields[at], 'a sound mark has all its fields');
  return {
    applied: { index: field(1), term: field(2) },
    count: field(3),
    sum: field(4),
    ages: fields.slice(AGES_AT),
  };
}

const FORMAT = 5;
const FORMAT_OF_TWO_AGES = 4;
const FORMAT_OF_ROWS = 3;
const AGES_AT = 5;
