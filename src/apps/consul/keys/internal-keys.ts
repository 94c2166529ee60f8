import { ConsulError } from '../http/consul-error.ts';

/** Key prefix under which the agents store Consul-only data, such as sessions, locks and the flags of keys. */
export const INTERNAL_PREFIX = '.consul/';
/** First key after all keys that start with `INTERNAL_PREFIX`. */
export const INTERNAL_PREFIX_END = '.consul0';

export const metadataKey = (key: string): string => `${INTERNAL_PREFIX}note/${key}`;
/** Returns the internal key that exists while `key` is locked. The internal key expires with the session's lease. */
export const lockKey = (key: string): string => `${INTERNAL_PREFIX}lock/${key}`;
/** Returns the key that exists during the lock delay, while `key` may not be locked again. */
export const lockDelayKey = (key: string): string => `${INTERNAL_PREFIX}delay/${key}`;
/** Returns the key of a user event. */
export const eventKey = (id: string): string => `${INTERNAL_PREFIX}event/${id}`;
/** Returns the key that records the name of the namespace or the partition. */
export const scopeKey = (kind: string): string => `${INTERNAL_PREFIX}scope/${kind}`;
/** Returns the key that exists while the agent of a session renews its `agentLease`. */
export const aliveKey = (id: string): string => `${INTERNAL_PREFIX}alive/${id}`;
export const sessionKey = (id: string): string => `${INTERNAL_PREFIX}session/${id}`;

/** @throws ConsulError 400 */
export function requireKey(key: string): string {
  if (key === '') throw new ConsulError(400, 'Missing key name');
  if (!key.startsWith(INTERNAL_PREFIX)) return key;
  throw new ConsulError(400, `keys with the prefix ${INTERNAL_PREFIX} are reserved for the agents`);
}

/** Returns the first key after all keys that start with a prefix of plain letters. */
export function endOfPrefix(prefix: string): string {
  const last = prefix.length - 1;
  return prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}
