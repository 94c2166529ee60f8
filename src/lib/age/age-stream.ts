/**
 * Streaming encryption in the age format (https://age-encryption.org/v1). The library `age-encryption` does all of the
 * cryptography, and is loaded only when something is encrypted or decrypted.
 */

import type { webcrypto } from 'node:crypto';
import type { Decrypter, Encrypter, Identity, Recipient, Stanza } from 'age-encryption';
import { isEncrypted, STAMP_STANZA } from '../base/age-header.ts';
import { StoreError } from '../base/errors.ts';
import { OperationError } from '../base/operation-error.ts';

/** Public keys (`age1…`). Without any, nothing is encrypted. */
export type Recipients = readonly string[];

/** Private keys (`AGE-SECRET-KEY-1…`), or the key of a single file. */
export type Identities = readonly (string | Identity)[];

export interface EncryptedStream {
  readonly bytes: AsyncIterable<Uint8Array>;
  /** Decrypts these bytes and no others, so that a writer without a private key can verify what it has stored. */
  readonly identities: Identities;
}

/** Suffix of the name of an encrypted file. */
export const AGE_SUFFIX = '.age';

/** What to do with keys and files that only the `age` program supports. */
export const USE_AGE_ADVICE =
  'Only the `age` program supports SSH keys, plugins, passphrases and ASCII armor. To use them for a backup, pipe it through that program, with - as the file.';

const ARMOR_MAGIC = '-----BEGIN AGE ENCRYPTED FILE-----';
/** Precedes an X25519 private key in PKCS #8 (RFC 8410, section 7). */
const X25519_PKCS8_START: Buffer = Buffer.from('302e020100300506032b656e04220420', 'hex');

/**
 * Encrypts a stream to the recipients, with backpressure. Without recipients, returns it unchanged.
 *
 * @param stamp - letters and digits that stay readable without a key
 */
export async function encryptStream(
  plain: AsyncIterable<Uint8Array>,
  recipients: Recipients,
  stamp?: string,
): Promise<EncryptedStream> {
  if (recipients.length === 0) return { bytes: plain, identities: [] };
  const identities: Identity[] = [];
  const encrypter = await createEncrypter(recipients, stamp, (fileKey) =>
    identities.push({ unwrapFileKey: () => fileKey }),
  );
  return { bytes: await encrypter.encrypt(toWebStream(plain[Symbol.asyncIterator]())), identities };
}

/**
 * Returns an encrypter that stamps the header of each file.
 *
 * @param onFileKey - receives each file's random key, with which the writer can verify what it has stored
 */
export async function createEncrypter(
  recipients: Recipients,
  stamp: string | undefined,
  onFileKey?: (fileKey: Uint8Array) => void,
): Promise<Encrypter> {
  const age = await import('age-encryption');
  const parser = new age.Encrypter();
  for (const recipient of recipients) parser.addRecipient(recipient);
  // The library exports no parser of public keys, so its version is pinned.
  const parsed = (parser as unknown as { readonly recipients: readonly Recipient[] }).recipients;
  const encrypter = new age.Encrypter();
  // One recipient writes all stanzas. The library would take a separate one for the stamp as post-quantum, and refuse it
  // beside a classic key.
  encrypter.addRecipient({
    wrapFileKey: async (fileKey) => {
      onFileKey?.(fileKey);
      const stanzas = (await Promise.all(parsed.map(async (each) => each.wrapFileKey(fileKey)))).flat();
      return stamp === undefined
        ? stanzas
        : [...stanzas, new age.Stanza([STAMP_STANZA, stamp], new Uint8Array())];
    },
  });
  return encrypter;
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
  const { start, stream, close } = await peek(stored, ARMOR_MAGIC.length);
  try {
    yield* needsDecryption(start, identities, name) ? decrypted(stream, identities, name) : stream;
  } finally {
    close();
  }
}

async function* decrypted(
  stream: AsyncIterable<Uint8Array>,
  identities: Identities,
  name: string,
): AsyncGenerator<Uint8Array, void, undefined> {
  // Remember an error of the source, so that a failed read is not reported as a corrupt file.
  let sourceError: unknown;
  async function* observed(): AsyncGenerator<Uint8Array> {
    try {
      yield* stream;
    } catch (error) {
      sourceError = error;
      throw error;
    }
  }
  try {
    yield* await (await createDecrypter(identities)).decrypt(toWebStream(observed()));
  } catch (cause) {
    throw cause === sourceError ? cause : decryptionError(cause, name);
  }
}

/** Returns a function that decrypts small files like `decryptStream`. It imports the private keys only once. */
export function fileDecrypter(
  identities: Identities,
): (file: Uint8Array, name: string) => Promise<Uint8Array> {
  let decrypter: Promise<Decrypter> | undefined;
  return async (file, name) => {
    if (!needsDecryption(file, identities, name)) return file;
    decrypter ??= createDecrypter(identities);
    return (await decrypter).decrypt(file).catch((cause: unknown) => {
      throw decryptionError(cause, name);
    });
  };
}

/** Whether an error means that a file is encrypted, and none of the identities opens it. */
export function lacksIdentity(error: unknown): boolean {
  return error instanceof OperationError && error.code.startsWith('IDENTITY_');
}

/**
 * Reads at least `length` bytes of a stream, unless it is shorter. `stream` yields all bytes, including `start`.
 * `close` releases the stream if it is not read to its end, without waiting for a pending read.
 */
export async function peek(
  bytes: AsyncIterable<Uint8Array>,
  length: number,
): Promise<{
  readonly start: Uint8Array;
  readonly stream: AsyncIterable<Uint8Array>;
  readonly close: () => void;
}> {
  const source = bytes[Symbol.asyncIterator]();
  let start = Buffer.alloc(0);
  while (start.length < length) {
    const next = await source.next();
    if (next.done === true) break;
    start = Buffer.concat([start, next.value]);
  }
  async function* stream(): AsyncGenerator<Uint8Array> {
    yield start;
    yield* { [Symbol.asyncIterator]: () => source };
  }
  return { start, stream: stream(), close: () => void source.return?.().catch(() => undefined) };
}

function needsDecryption(start: Uint8Array, identities: Identities, name: string): boolean {
  if (startsWith(start, ARMOR_MAGIC))
    throw new StoreError('BACKUP_CORRUPT', `${name} is in ASCII armor`, { advice: USE_AGE_ADVICE });
  if (!isEncrypted(start)) return false;
  if (identities.length > 0) return true;
  const advice = 'Add --identity FILE, with the private key of one of its recipients.';
  throw new OperationError('IDENTITY_MISSING', `${name} is encrypted`, advice);
}

/** Returns a decrypter that throws `NoMatch` for a file that none of the identities opens. */
export async function createDecrypter(identities: Identities): Promise<Decrypter> {
  const age = await import('age-encryption');
  const decrypter = new age.Decrypter();
  for (const identity of identities) decrypter.addIdentity(await imported(identity));
  // The library tries identities in order, so it reaches this one only if no other matches.
  decrypter.addIdentity({ unwrapFileKey: (stanzas: Stanza[]) => Promise.reject(new NoMatch(stanzas)) });
  return decrypter;
}

/** Converts an X25519 private key to a `CryptoKey`. The library would import it again for each file, which takes 0.7 ms. */
async function imported(identity: string | Identity): Promise<string | Identity | webcrypto.CryptoKey> {
  if (typeof identity !== 'string' || !identity.startsWith('AGE-SECRET-KEY-1')) return identity;
  const { bech32 } = await import('@scure/base');
  const key = Buffer.concat([X25519_PKCS8_START, bech32.decodeToBytes(identity).bytes]);
  return crypto.subtle.importKey('pkcs8', key, 'X25519', false, ['deriveBits']).catch(() => identity);
}

/** Thrown if none of the identities belongs to a recipient of the file. */
export class NoMatch extends Error {
  /** Whether the file has a recipient of a key type that Kvorum can decrypt without the `age` program. */
  readonly isNative: boolean;

  constructor(stanzas: readonly Stanza[]) {
    super('no identity matches');
    this.isNative = stanzas.some(({ args }) => args[0] === 'X25519' || args[0] === 'mlkem768x25519');
  }
}

function decryptionError(cause: unknown, name: string): Error {
  if (!(cause instanceof NoMatch))
    return new StoreError('BACKUP_CORRUPT', `${name} cannot be decrypted: it is truncated or corrupt`, {
      cause,
    });
  const advice = cause.isNative
    ? 'Use the private key of one of its recipients. After a key rotation, older backups need the older key.'
    : USE_AGE_ADVICE;
  return new OperationError('IDENTITY_MISMATCH', `${name} is encrypted to other keys`, advice);
}

function startsWith(bytes: Uint8Array, text: string): boolean {
  return Buffer.from(text).equals(bytes.subarray(0, text.length));
}

function toWebStream(source: AsyncIterator<Uint8Array>): ReadableStream<Uint8Array> {
  return new ReadableStream<Uint8Array>({
    async pull(controller) {
      const next = await source.next();
      if (next.done === true) controller.close();
      else controller.enqueue(next.value);
    },
    cancel: async () => {
      await source.return?.();
    },
  });
}
