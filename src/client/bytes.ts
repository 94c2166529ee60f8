import { KEY_BYTES_MAX } from '../core/machine/store/keys/kv-limits.ts';
import { bytesOf } from '../lib/base/bytes-of.ts';
import { StoreError } from '../lib/base/errors.ts';
import { describeType } from '../lib/base/require-argument.ts';

/** Bytes, or a string that is encoded as UTF-8. Another typed array stands for its raw memory. */
export type Bytes = string | Uint8Array;

/**
 * Converts a key or a prefix to the form that the store uses: one character per byte.
 *
 * @throws StoreError KEY_INVALID if it is neither text nor bytes
 */
export function toBinary(bytes: Bytes): string {
  if (typeof bytes !== 'string') {
    const { buffer, byteOffset, length } = bytesOf(bytes) ?? notBytes(bytes);
    return Buffer.from(buffer, byteOffset, length).toString('latin1');
  }
  return isAscii(bytes) ? bytes : Buffer.from(bytes, 'utf8').toString('latin1');
}

/**
 * Converts a key like {@link toBinary}, and rejects an invalid key before it is sent.
 *
 * @throws StoreError KEY_INVALID
 */
export function toKey(bytes: Bytes): string {
  const key = toBinary(bytes);
  if (key.length === 0 || key.length > KEY_BYTES_MAX) {
    throw new StoreError('KEY_INVALID', `a key must have 1 to ${KEY_BYTES_MAX} bytes, not ${key.length}`);
  }
  return key;
}

/** Converts a binary string to bytes. */
export function fromBinary(binary: string): Uint8Array {
  return Buffer.from(binary, 'latin1');
}

/** Decodes a binary string as UTF-8. Invalid bytes become U+FFFD. */
export function binaryText(binary: string): string {
  return isAscii(binary) ? binary : Buffer.from(binary, 'latin1').toString('utf8');
}

/**
 * Encodes a string as UTF-8, and copies bytes.
 *
 * @throws StoreError BAD_REQUEST if it is neither
 */
export function toValue(bytes: Bytes): Uint8Array {
  if (typeof bytes === 'string') return Buffer.from(bytes, 'utf8');
  // The bytes are copied, because the caller may reuse its buffer before the request, or a retry, is encoded.
  return Buffer.from(bytesOf(bytes) ?? notValue(bytes));
}

/** Decodes bytes as UTF-8. Invalid bytes become U+FFFD. */
export function bytesText(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('utf8');
}

/**
 * Parses bytes as JSON, without the byte order mark that an editor may have added.
 *
 * @param what - names the bytes in the error, such as `the value of "user/ann"`
 * @throws StoreError BAD_REQUEST if they are not JSON
 */
export function bytesJson(bytes: Uint8Array, what: () => string): unknown {
  try {
    return JSON.parse(bytesText(bytes).replace(/^\ufeff/, ''));
  } catch (cause) {
    throw new StoreError('BAD_REQUEST', `${what()} is not JSON`, {
      advice: 'Read it with text(), or store it as JSON.stringify(value).',
      cause,
    });
  }
}

function notValue(value: unknown): never {
  throw new StoreError('BAD_REQUEST', `a value must be a string or bytes, not ${describeType(value)}`, {
    outcome: 'not-applied',
    advice: 'Store an object or a number as JSON.stringify(value), and read it with json().',
  });
}

function notBytes(value: unknown): never {
  throw new StoreError(
    'KEY_INVALID',
    `a key must be a string or bytes, not ${value === null ? 'null' : typeof value}`,
  );
}

function isAscii(text: string): boolean {
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) > 0x7f) return false;
  return true;
}
