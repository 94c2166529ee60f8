import { toBinary } from '../../src/client/bytes.ts';
import type { Client } from '../../src/client/client.ts';
import type { ReadOptions } from '../../src/client/options.ts';
import {
  findRule,
  hasSecretStamp,
  SECRET_MASK,
} from '../../src/core/machine/store/secrets/secret-requests.ts';

/** What is shown in place of a secret. */
export const MASK: Uint8Array = Buffer.from(SECRET_MASK);

/** Returns a value for display: the value itself, or `MASK`. */
export type Mask = (entry: { readonly keyBytes: Uint8Array; readonly value: Uint8Array }) => Uint8Array;

/** Masks all values of the protected prefixes, since their history and an import's files may have plaintext. */
export async function readMask(client: Client, read: ReadOptions): Promise<Mask> {
  const rules = await client.secrets.rules(read);
  return ({ keyBytes, value }) =>
    hasSecretStamp(value) || (rules.length > 0 && findRule(rules, toBinary(keyBytes)) !== undefined)
      ? MASK
      : value;
}
