import { randomBytes } from 'node:crypto';
import type { AuthReply } from '../client/auth/auth-client.ts';
import type { Client } from '../client/client.ts';
import type { CallOptions } from '../client/options.ts';
import { type Txn, TXN_REQUESTS } from '../core/machine/root/txn/txn-requests.ts';
import { SECRET_BYTES } from '../core/machine/store/auth/auth-limits.ts';
import { AUTH } from '../core/machine/store/auth/auth-requests.ts';
import { StoreError } from '../lib/base/errors.ts';
import {
  PRIVATE_KEYS_STORE_KEY,
  PUBLIC_KEYS_STORE_KEY,
  SHARED_SECRETS_STORE_KEY,
} from '../lib/base/gateway-store-keys.ts';
import { publicKeyOf } from './caller.ts';
import { keysText, newKey, type SharedKey } from './shared-keys.ts';

/**
 * Enables authentication, and replaces the gateways' signing keys, which anyone could read until then. Both are one
 * transaction, since the caller may have no permission afterwards.
 */
export async function enableAuthentication(client: Client, call: CallOptions): Promise<AuthReply<'done'>> {
  if ((await client.auth.mode(call)) === 'on') return client.auth.setMode('on', call);
  const body = { kind: 'set-mode', mode: 'on', secret: randomBytes(SECRET_BYTES) };
  const key = newKey();
  const success = [
    { kind: 'command', machine: AUTH, body } as const,
    replaceIfPresent(PRIVATE_KEYS_STORE_KEY, key),
    replaceIfPresent(PUBLIC_KEYS_STORE_KEY, publicKeyOf(key)),
    replaceIfPresent(SHARED_SECRETS_STORE_KEY, newKey()),
  ];
  const txn: Txn = { kind: 'txn', compare: [], success, failure: [] };
  const { result } = await client.machine(TXN_REQUESTS).command(txn, call);
  if (result.kind !== 'refused') return { kind: 'done' };
  if (result.part === 'success[0]') return result.result as AuthReply<'done'>;
  throw new StoreError('BAD_REQUEST', `the gateways' signing keys cannot be replaced: ${result.message}`);
}

function replaceIfPresent(key: string, signingKey: SharedKey): Txn {
  return {
    kind: 'txn',
    compare: [{ key, target: 'version', is: '>', than: 0 }],
    success: [{ kind: 'put', key, value: Buffer.from(keysText([signingKey])) }],
    failure: [],
  };
}
