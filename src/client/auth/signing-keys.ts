/** The keys with which gateways sign callers' identities, and their text in the store. */

import { createPrivateKey, createPublicKey, type KeyObject, randomBytes } from 'node:crypto';

/** Prefix that precedes the 32 bytes of a private key in PKCS #8 form (RFC 8410, section 7). */
const PRIVATE_KEY_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');

/** A gateway key: a private key, a public key, or a secret shared with services. */
export interface SharedKey {
  readonly id: string;
  /** The 32 bytes of the key. Despite the field's name, they are not secret if this is a public key. */
  readonly secret: Uint8Array;
  /** Creation time: wall clock, ms since 1970. */
  readonly madeMs: number;
}

/** Parses the keys in a stored value. A corrupted value yields no keys. */
export function readKeys(text: string | undefined): readonly SharedKey[] {
  return (text ?? '').split('\n').flatMap((line) => {
    const [, id, madeMs, secret] = /^([\w-]{1,64}) (\d{1,15}) ([\w-]{43})$/.exec(line) ?? [];
    if (id === undefined || madeMs === undefined || secret === undefined) return [];
    return [{ id, madeMs: Number(madeMs), secret: Buffer.from(secret, 'base64url') }];
  });
}

export function keysText(keys: readonly SharedKey[]): string {
  return keys
    .map(({ id, madeMs, secret }) => `${id} ${madeMs} ${Buffer.from(secret).toString('base64url')}`)
    .join('\n');
}

/** Generates a random signing key. */
export function newKey(): SharedKey {
  return { id: randomBytes(6).toString('base64url'), madeMs: Date.now(), secret: randomBytes(32) };
}

/** Derives the public key from a private key. */
export function publicKeyOf(privateKey: SharedKey): SharedKey {
  const { x = '' } = createPublicKey(privateKeyOf(privateKey.secret)).export({ format: 'jwk' });
  return { ...privateKey, secret: Buffer.from(x, 'base64url') };
}

export function privateKeyOf(bytes: Uint8Array): KeyObject {
  const key = Buffer.concat([PRIVATE_KEY_PREFIX, bytes]);
  return createPrivateKey({ key, format: 'der', type: 'pkcs8' });
}
