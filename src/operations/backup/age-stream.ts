/**
 * Streaming encryption in the age format (https://age-encryption.org/v1). The library `age-encryption` does all of the
 * cryptography, and is loaded only when something is encrypted or decrypted.
 */

import type { Identity, Stanza } from 'age-encryption';
import { StoreError } from '../../lib/base/errors.ts';
import { OperationError } from '../../lib/base/operation-error.ts';

/** Public keys (`age1…`). Without any, nothing is encrypted. */
export type Recipients = readonly string[];

/** Private keys (`AGE-SECRET-KEY-1…`), or the key of a single file. */
export type Identities = readonly (string | Identity)[];

export interface EncryptedStream {
  readonly bytes: AsyncIterable<Uint8Array>;
  /** Decrypts these bytes and no others, so that a writer without a private key can verify what it has stored. */
  readonly identities: Identities;
}

/** Ends the name of an encrypted file. */
export const AGE_SUFFIX = '.age';

/** What to do with keys and files that only the `age` program supports. */
export const USE_AGE_ADVICE =
  'For SSH keys, plugins, passphrases and ASCII armor, pipe the backup through the `age` program, with - as the file.';

const MAGIC = 'age-encryption.org/';
const ARMOR_MAGIC = '-----BEGIN AGE ENCRYPTED FILE-----';

/** Whether a file that starts with these bytes is in the binary age format. */
export function isEncrypted(start: Uint8Array): boolean {
  return startsWith(start, MAGIC);
}

/** Encrypts a stream to the recipients, with backpressure. Without recipients, returns it unchanged. */
export async function encryptStream(
  plain: AsyncIterable<Uint8Array>,
  recipients: Recipients,
): Promise<EncryptedStream> {
  if (recipients.length === 0) return { bytes: plain, identities: [] };
  const { Encrypter } = await import('age-encryption');
  const encrypter = new Encrypter();
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  const identities: Identity[] = [];
  // This recipient adds nothing to the file. It keeps the file's random key in memory.
  encrypter.addRecipient({
    wrapFileKey: (fileKey) => {
      identities.push({ unwrapFileKey: () => fileKey });
      return [];
    },
  });
  return { bytes: await encrypter.encrypt(toWebStream(plain[Symbol.asyncIterator]())), identities };
}

/**
 * Decrypts a stream if it is encrypted, and otherwise yields it unchanged. Each chunk is authenticated before it is
 * yielded, but the contents are complete only if the generator finishes. Errors of the source pass through.
 *
 * @param name - names the stream in errors
 * @throws OperationError IDENTITY_MISSING, IDENTITY_MISMATCH
 * @throws StoreError BACKUP_CORRUPT
 */
export async function* decryptStream(
  stored: AsyncIterable<Uint8Array>,
  identities: Identities,
  name: string,
): AsyncGenerator<Uint8Array, void, undefined> {
  const source = stored[Symbol.asyncIterator]();
  const start = await readAtLeast(source, ARMOR_MAGIC.length);
  let sourceError: unknown;
  async function* whole(): AsyncGenerator<Uint8Array> {
    try {
      yield start;
      yield* { [Symbol.asyncIterator]: () => source };
    } catch (error) {
      sourceError = error;
      throw error;
    }
  }
  if (startsWith(start, ARMOR_MAGIC))
    throw new StoreError('BACKUP_CORRUPT', `${name} is in ASCII armor`, { advice: USE_AGE_ADVICE });
  if (!isEncrypted(start)) return yield* whole();
  if (identities.length === 0) {
    const advice = 'Add --identity FILE, with the private key of one of its recipients.';
    throw new OperationError('IDENTITY_MISSING', `${name} is encrypted`, advice);
  }
  const { Decrypter } = await import('age-encryption');
  const decrypter = new Decrypter();
  for (const identity of identities) decrypter.addIdentity(identity);
  // The library tries identities in order, so it reaches this one only if no other matches.
  decrypter.addIdentity({ unwrapFileKey: (stanzas: Stanza[]) => Promise.reject(mismatch(name, stanzas)) });
  try {
    yield* await decrypter.decrypt(toWebStream(whole()));
  } catch (cause) {
    if (cause === sourceError || cause instanceof OperationError) throw cause;
    const message = `${name} cannot be decrypted: it is truncated or corrupt`;
    throw new StoreError('BACKUP_CORRUPT', message, { cause });
  }
}

function mismatch(name: string, stanzas: readonly Stanza[]): OperationError {
  const isNative = stanzas.some(({ args }) => args[0] === 'X25519' || args[0] === 'mlkem768x25519');
  const advice = isNative
    ? 'Use the private key of one of its recipients. After a key rotation, older backups need the older key.'
    : USE_AGE_ADVICE;
  return new OperationError('IDENTITY_MISMATCH', `${name} is encrypted to other keys`, advice);
}

function startsWith(bytes: Uint8Array, text: string): boolean {
  return Buffer.from(text).equals(bytes.subarray(0, text.length));
}

/** Reads whole chunks until they have this length, or the source ends. */
async function readAtLeast(source: AsyncIterator<Uint8Array>, length: number): Promise<Uint8Array> {
  let bytes = Buffer.alloc(0);
  while (bytes.length < length) {
    const next = await source.next();
    if (next.done === true) break;
    bytes = Buffer.concat([bytes, next.value]);
  }
  return bytes;
}

function toWebStream(source: AsyncIterator<Uint8Array>): ReadableStream<Uint8Array> {
  return new ReadableStream<Uint8Array>({
    async pull(controller) {
      const next = await source.next();
      if (next.done === true) controller.close();
      else controller.enqueue(next.value);
    },
    cancel: async () => void (await source.return?.()),
  });
}
