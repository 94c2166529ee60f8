import type { TxnRefused } from '../../../client/txn/txn.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { EtcdError, TooLargeError } from '../calls/etcd-error.ts';

interface Refused {
  readonly kind?: unknown;
  readonly reason?: unknown;
}

const DUPLICATE_KEY_MESSAGE = 'duplicate key given in txn request';

/** Translates the cluster's duplicate-key error to etcd's. All other validation happens earlier, in `checkTxn`. */
export function translateDuplicateKeyError(error: unknown): unknown {
  const isTwice = error instanceof StoreError && error.reason === 'changed-twice';
  return isTwice ? new EtcdError('invalid-argument', DUPLICATE_KEY_MESSAGE, { cause: error }) : error;
}

/** Translates the rejection of a transaction to an etcd error. */
export function refusalOf({ reason, message, result }: TxnRefused): EtcdError {
  const { kind, reason: why } = (result ?? {}) as Refused;
  if (reason === 'written-twice') return new EtcdError('invalid-argument', DUPLICATE_KEY_MESSAGE);
  if (reason !== 'part-refused')
    return new TooLargeError(`${message}: split the transaction, or narrow its ranges`);
  // Only `ignore_value` and `ignore_lease` puts have a condition, so a failed one means that the key is missing.
  if (kind === 'condition-failed') return new EtcdError('invalid-argument', 'key not found');
  switch (why) {
    case 'lease-gone':
      return new EtcdError('not-found', 'requested lease not found');
    case 'lease-full':
      return new EtcdError('resource-exhausted', 'the lease has reached its key limit: grant another one');
    case 'compacted':
      return new EtcdError('out-of-range', 'mvcc: required revision has been compacted');
    case 'future':
      return new EtcdError('out-of-range', 'mvcc: required revision is a future revision');
    default:
      return new EtcdError('failed-precondition', message);
  }
}
