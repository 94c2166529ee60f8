/**
 * A stored backup or log segment is its contents, compressed with gzip, and then optionally encrypted with age. Readers
 * also accept uncompressed files.
 */

import { Readable } from 'node:stream';
import { constants, createGunzip, createGzip, type Gunzip, gunzipSync, type Gzip } from 'node:zlib';
import {
  decryptStream,
  type EncryptedStream,
  encryptStream,
  type Identities,
  peek,
  type Recipients,
} from '../../lib/age/age-stream.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { tryOr } from '../../lib/base/try-or.ts';
import { systemCode } from '../../lib/files/disk-error.ts';

const GZIP_MAGIC: Buffer = Buffer.from([0x1f, 0x8b]);
/** The compression level. Higher levels need twice the CPU time, and save only a few percent. */
const GZIP_LEVEL = 3;

/** Compresses and encrypts a stream, with backpressure. See `encryptStream` for `stamp`. */
export function encodeStream(
  plain: AsyncIterable<Uint8Array>,
  recipients: Recipients,
  stamp?: string,
): Promise<EncryptedStream> {
  return encryptStream(
    through(plain, () => createGzip({ level: GZIP_LEVEL })),
    recipients,
    stamp,
  );
}

/** Decrypts a stream if it is encrypted, and decompresses it if it is compressed. Throws like `decryptStream`. */
export async function* decodeStream(
  stored: AsyncIterable<Uint8Array>,
  identities: Identities,
  name: string,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { start, stream, close } = await peek(decryptStream(stored, identities, name), GZIP_MAGIC.length);
  try {
    yield* isGzip(start) ? through(stream, createGunzip) : stream;
  } catch (error) {
    throw gzipError(error, name);
  } finally {
    close();
  }
}

/**
 * Decompresses a small file, if it is compressed.
 *
 * @throws StoreError BACKUP_CORRUPT
 */
export function decompress(bytes: Uint8Array, name: string): Uint8Array {
  try {
    return isGzip(bytes) ? gunzipSync(bytes) : bytes;
  } catch (error) {
    throw gzipError(error, name);
  }
}

/** Returns the start of a file's contents, given the start of the file, which may be compressed. */
export function decompressStart(start: Uint8Array): Uint8Array {
  if (!isGzip(start)) return start;
  return tryOr(() => gunzipSync(start, { finishFlush: constants.Z_SYNC_FLUSH }), start);
}

function isGzip(start: Uint8Array): boolean {
  return GZIP_MAGIC.equals(start.subarray(0, GZIP_MAGIC.length));
}

async function* through(
  bytes: AsyncIterable<Uint8Array>,
  create: () => Gzip | Gunzip,
): AsyncGenerator<Uint8Array> {
  const source = Readable.from(bytes, { objectMode: false });
  const zlib = create();
  source.on('error', (error) => zlib.destroy(error));
  try {
    yield* source.pipe(zlib) as AsyncIterable<Uint8Array>;
  } finally {
    source.destroy();
  }
}

function gzipError(cause: unknown, name: string): unknown {
  if (systemCode(cause)?.startsWith('Z_') !== true) return cause;
  return new StoreError('BACKUP_CORRUPT', `${name} cannot be decompressed: it is truncated or corrupt`, {
    cause,
  });
}
