import type { Txn } from '../../core/machine/root/txn/txn-requests.ts';
import {
  PRIVATE_KEYS_STORE_KEY,
  PUBLIC_KEYS_STORE_KEY,
  SHARED_SECRETS_STORE_KEY,
} from '../../lib/base/gateway-store-keys.ts';
import { keysText, newKey, publicKeyOf, type SharedKey } from './signing-keys.ts';

/** Returns the operations that replace those of the gateways' signing keys that exist. */
export function signingKeyReplacements(): readonly Txn[] {
  const key = newKey();
  return [
    replaceIfPresent(PRIVATE_KEYS_STORE_KEY, key),
    replaceIfPresent(PUBLIC_KEYS_STORE_KEY, publicKeyOf(key)),
    replaceIfPresent(SHARED_SECRETS_STORE_KEY, newKey()),
  ];
}

function replaceIfPresent(key: string, signingKey: SharedKey): Txn {
  return {
    kind: 'txn',
    compare: [{ key, target: 'version', is: '>', than: 0 }],
    success: [{ kind: 'put', key, value: Buffer.from(keysText([signingKey])) }],
    failure: [],
  };
}
