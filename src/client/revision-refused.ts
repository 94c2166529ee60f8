import type { KvRevisionRefused } from '../core/machine/store/keys/kv-types.ts';
import { StoreError } from '../lib/base/errors.ts';

/** Converts a "revision cannot be read" result to an error. */
export function revisionRefused({ reason, compactedRevision, revision }: KvRevisionRefused): StoreError {
  if (reason === 'future')
    return new StoreError('REVISION_FUTURE', `the store has only reached revision ${revision}`);
  const message = `the history before revision ${compactedRevision} is compacted`;
  return new StoreError('REVISION_COMPACTED', message, { compactedRevision });
}
