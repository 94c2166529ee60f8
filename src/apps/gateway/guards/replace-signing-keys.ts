import {
  keysText,
  newKey,
  publicKeyOf,
  readKeys,
  type SharedKey,
} from '../../../client/auth/signing-keys.ts';
import type { Client } from '../../../client/client.ts';
import type { CallOptions } from '../../../client/options.ts';
import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import {
  PRIVATE_KEYS_STORE_KEY,
  PUBLIC_KEYS_STORE_KEY,
  SHARED_SECRETS_STORE_KEY,
} from '../../../lib/base/gateway-store-keys.ts';
import { poll, sleep } from '../../../lib/process/retry.ts';
import { GATEWAY_NAME } from '../../../service/gateway-name.ts';
import { POLL_INTERVAL_MS, PROPAGATION_MS } from './key-rotator.ts';

/** Maximum wait for the gateways, in ms. One that misses the change switches at its next poll. */
const SWITCH_MS = POLL_INTERVAL_MS + 5_000;
const LOOKUP_INTERVAL_MS = 200;
/** Time in ms for requests with an old signature to reach their services. */
const IN_FLIGHT_MS = 2_000;

/**
 * Adds new signing keys, waits until the gateways use them, and removes the old ones. After an interruption, the old
 * ones are still valid.
 *
 * @returns the gateways that have not confirmed the switch
 */
export async function replaceSigningKeys(
  client: Client,
  call: CallOptions,
): Promise<readonly ServiceInstance[]> {
  const old = await addSigningKeys(client, call);
  const unconfirmed = await waitForGateways(client, old, call);
  await sleep(IN_FLIGHT_MS, { signal: call.signal });
  await updateKeys(client, call, (keys) => {
    const later = keys.filter(({ id }) => !old.has(id));
    return later.length > 0 ? later : [usableKey()];
  });
  return unconfirmed;
}

/** The first step of `replaceSigningKeys`. Returns the IDs of the earlier keys. */
export async function addSigningKeys(client: Client, call: CallOptions): Promise<ReadonlySet<string>> {
  const old = new Set<string>();
  await updateKeys(client, call, (keys) => {
    for (const { id } of keys) old.add(id);
    return [usableKey(), ...keys];
  });
  return old;
}

function updateKeys(
  client: Client,
  call: CallOptions,
  change: (keys: readonly SharedKey[]) => readonly SharedKey[],
): Promise<void> {
  return client.transact(async (tx) => {
    const own = change(readKeys((await tx.get(PRIVATE_KEYS_STORE_KEY))?.text()));
    tx.put(PRIVATE_KEYS_STORE_KEY, keysText(own));
    tx.put(PUBLIC_KEYS_STORE_KEY, keysText(own.map(publicKeyOf)));
    tx.delete(SHARED_SECRETS_STORE_KEY);
  }, call);
}

/** Returns a key that is backdated, so that gateways sign with it at once, even with a slow clock. */
function usableKey(): SharedKey {
  return { ...newKey(), madeMs: Date.now() - 10 * PROPAGATION_MS };
}

/**
 * Returns the gateways that have neither confirmed nor deregistered. It waits only for those that pass their health
 * check, since the others may have crashed.
 */
function waitForGateways(
  client: Client,
  old: ReadonlySet<string>,
  call: CallOptions,
): Promise<readonly ServiceInstance[]> {
  const endMs = performance.now() + SWITCH_MS;
  let behind: readonly ServiceInstance[] = [];
  return poll({ delayMs: LOOKUP_INTERVAL_MS, signal: call.signal }, async () => {
    const gateways = await client.registry.lookup(GATEWAY_NAME, call);
    // Keep waiting for a critical gateway that the registry has removed: it may only be cut off from the store, and
    // still sign with the old keys.
    const expired = behind.filter(
      ({ id, status }) => status === 'critical' && !gateways.some((each) => each.id === id),
    );
    behind = [
      ...expired,
      ...gateways.filter(({ meta }) => meta['signingKeys']?.split(',').some((id) => old.has(id)) ?? true),
    ];
    const isAwaited = behind.some(({ status }) => status === 'passing');
    return !isAwaited || performance.now() >= endMs ? behind : undefined;
  });
}
