/** What the `hash` of a `state-hash` message holds. */

import { present } from '../../../lib/base/assert.ts';
import { binaryBytes } from '../../../lib/base/binary-string.ts';

export type AuditPayload =
  /** The result of an audit: the checksum of each record space that is not empty, sorted by name. */
  | { readonly kind: 'spaces'; readonly names: readonly string[]; readonly sums: readonly string[] }
  /** First round of a `KeySearch`: the hash of each block of records. */
  | { readonly kind: 'blocks'; readonly hashes: readonly number[] }
  /** Second round of a `KeySearch`: the key and the hash of each record in one block. */
  | {
      readonly kind: 'records';
      readonly block: number;
      readonly keys: readonly string[];
      readonly hashes: readonly number[];
    };

export function encodePayload(payload: AuditPayload): Uint8Array {
  return present(binaryBytes(JSON.stringify(payload)), 'names and keys are binary strings');
}

/** Takes the bytes as a binary string. Returns undefined for anything that `encodePayload` has not made. */
export function decodePayload(text: string): AuditPayload | undefined {
  try {
    const payload = JSON.parse(text) as AuditPayload;
    return isValid(payload) ? payload : undefined;
  } catch {
    return undefined;
  }
}

function isValid(payload: AuditPayload): boolean {
  switch (payload.kind) {
    case 'spaces':
      return areAll('string', payload.names) && areAll('string', payload.sums);
    case 'blocks':
      return areAll('number', payload.hashes);
    case 'records':
      return (
        Number.isInteger(payload.block) && areAll('string', payload.keys) && areAll('number', payload.hashes)
      );
    default:
      return false;
  }
}

function areAll(type: 'string' | 'number', items: readonly unknown[]): boolean {
  return items.every((item) => typeof item === type);
}
