import { CONSUL_KEY_PREFIX } from '../../../core/machine/store/keys/kv-limits.ts';
import { ConsulError } from '../http/consul-error.ts';

export const metadataKey = (key: string): string => `${CONSUL_KEY_PREFIX}note/${key}`;
/** Returns the internal key that exists while `key` is locked. The internal key expires with the session's lease. */
export const lockKey = (key: string): string => `${CONSUL_KEY_PREFIX}lock/${key}`;
/** Returns the key that exists during the lock delay, while `key` may not be locked again. */
export const lockDelayKey = (key: string): string => `${CONSUL_KEY_PREFIX}delay/${key}`;
/** Returns the key of a user event. */
export const eventKey = (id: string): string => `${CONSUL_KEY_PREFIX}event/${id}`;
/** Returns the key that records the name of the namespace or the partition. */
export const scopeKey = (kind: string): string => `${CONSUL_KEY_PREFIX}scope/${kind}`;
/** Returns the key that exists while the agent of a session renews its `agentLease`. */
export const aliveKey = (id: string): string => `${CONSUL_KEY_PREFIX}alive/${id}`;
export const sessionKey = (id: string): string => `${CONSUL_KEY_PREFIX}session/${id}`;

/** @throws ConsulError 400 */
export function requireKey(key: string): string {
  if (key === '') throw new ConsulError(400, 'Missing key name');
  if (!key.startsWith(CONSUL_KEY_PREFIX)) return key;
  throw new ConsulError(400, `keys with the prefix ${CONSUL_KEY_PREFIX} are reserved for the agents`);
}
