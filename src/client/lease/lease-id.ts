import { inspect } from 'node:util';
import { StoreError } from '../../lib/base/errors.ts';

/** Id of a lease: a signed 64-bit integer, as in etcd. */
export type LeaseId = bigint;

/**
 * Converts an id to the form that the store uses: one character for each of its 8 bytes.
 *
 * @throws StoreError BAD_REQUEST
 */
export function toLeaseId(id: LeaseId): string {
  if (typeof id !== 'bigint' || BigInt.asIntN(64, id) !== id) {
    throw new StoreError('BAD_REQUEST', `a lease id must be a 64-bit bigint, not ${inspect(id)}`);
  }
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(id);
  return bytes.toString('latin1');
}

export function fromLeaseId(id: string): LeaseId {
  return Buffer.from(id, 'latin1').readBigInt64BE();
}

/** Formats an id as all messages and commands show it: 16 hexadecimal digits, like etcdctl. */
export function formatLeaseId(id: LeaseId): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, '0');
}
