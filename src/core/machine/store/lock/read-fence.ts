import type { Fields } from '../../framework/parse.ts';
import type { Fence } from '../keys/kv-types.ts';
import { LOCK_NAME_BYTES_MAX } from './lock-requests.ts';

/** Parses the optional fencing condition of a write. */
export function readFence(fields: Fields): { readonly fence?: Fence } {
  return fields.optional('fence', (field) => fields.object(field, readLock));
}

/** Parses a lock name and the fencing token with which the lock must be held. */
export function readLock(fields: Fields): Fence {
  return {
    lock: fields.key('lock', { min: 1, max: LOCK_NAME_BYTES_MAX }),
    token: fields.integer('token', { min: 0, max: Number.MAX_SAFE_INTEGER }),
  };
}
