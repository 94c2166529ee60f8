import { createHash } from 'node:crypto';
import { encodeRecords } from '../../../src/core/replica/snapshots/snapshot-chunk.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { readBackup } from '../../../src/node/backup/backup-file.ts';
import type { Target } from './fuzz.ts';
import { damage, mutate } from './mutate.ts';

const HEADER = { clusterId: 'c', revision: 7, position: { index: 9, term: 2 }, takenMs: 1_000 };
const RECORDS = encodeRecords(
  msgpackCodec,
  ['history/a', 'kv/a', 'kv/b'].map((key) => [key, msgpackCodec.encode([1, 2, 'value'])]),
);

/**
 * Corrupts the header or the records of a backup, sometimes with valid hashes. The backup must either be read
 * completely or be rejected with BACKUP_CORRUPT.
 */
export const BACKUP_TARGET: Target = {
  name: 'backups',
  attack: async (random) => {
    const hasRightHashes = random.chance(0.7);
    const sound = backup(hasRightHashes ? random : undefined);
    try {
      const { records } = await readBackup(chunksOf(hasRightHashes ? sound : damage(sound, random), random));
      for await (const part of records()) for (const { encoded } of part) msgpackCodec.decode(encoded);
      return 'taken';
    } catch (error) {
      if (error instanceof StoreError && error.code === 'BACKUP_CORRUPT') return 'refused';
      throw error;
    }
  },
};

/** @param random - if given, the contents are corrupted before they are hashed */
function backup(random: SeededRandom | undefined): Uint8Array {
  const hash = createHash('sha256');
  const chunks: Uint8Array[] = [];
  const add = (chunk: Uint8Array): void => {
    hash.update(chunk);
    chunks.push(chunk, hash.copy().digest());
  };
  const header = random?.chance(0.5) === true ? mutate(HEADER, random) : HEADER;
  add(Buffer.from(`kvorum-backup 1 ${JSON.stringify(header)}\n`));
  const records = random?.chance(0.7) === true ? damage(RECORDS, random) : RECORDS;
  if (records.length > 0) add(Buffer.concat([lengthOf(records.length), records]));
  add(lengthOf(0));
  return Buffer.concat(chunks);
}

function lengthOf(length: number): Uint8Array {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(length);
  return bytes;
}

async function* chunksOf(bytes: Uint8Array, random: SeededRandom): AsyncGenerator<Uint8Array> {
  const cut = random.integer(0, bytes.length);
  yield bytes.subarray(0, cut);
  yield bytes.subarray(cut);
}
