import type { KvRevisionRefused } from '../core/machine/store/keys/kv-types.ts';
import { StoreError } from '../lib/base/errors.ts';

/** Converts a "revision cannot be read" result to an error. */
export function revisionRefused({ reason, compactedRevision, revision }: KvRevisionRefused): StoreError {
  if (reason === 'future')
    return new StoreError('REVISION_FUTURE', `the store has only reached revision ${revision}`);
  const message = `the history before revision ${compactedRevision} is compacted`;
  const advice = `Read at revision ${compactedRevision} or later. \`npx kvorum history keep\` retains more history from now on.`;
  return new StoreError('REVISION_COMPACTED', message, { compactedRevision, advice });
}
