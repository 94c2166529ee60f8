import type { KvClient } from '../../../client/kv/kv-client.ts';
import type { CallOptions } from '../../../client/options.ts';
import { displayText, textKey } from '../../../lib/base/binary-string.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { readKeyVersion } from '../../../node/backup/replayed-items.ts';
import { reservedWithin } from '../exact-restore.ts';
import type { UndoSubject } from './undo-subject.ts';
import { summarizeVersion } from './version-summary.ts';

/** The keys with a prefix. An id is the key as a binary string. */
export function keySubject(kv: KvClient, call: CallOptions, prefix: string): UndoSubject {
  const keyPrefix = textKey(prefix);
  const skipped = reservedWithin(prefix);
  return {
    wants: (machine, key) =>
      machine === 'kv' && key.startsWith(keyPrefix) && !skipped.some((each) => key.startsWith(each)),
    changedBy: ({ key }) => ({ id: key }),
    read: readKeyVersion,
    summarize: summarizeVersion,
    async readCurrent(id, knownVersion) {
      const found = await kv.get(Buffer.from(id, 'latin1'), call);
      if (found === undefined) return undefined;
      const { value, modRevision: revision, lease } = found;
      return revision === knownVersion?.revision
        ? knownVersion
        : summarizeVersion({ value, revision, isLeased: lease !== undefined });
    },
    isPresent: () => Promise.resolve(true),
    begin: () => [],
    nameOf: displayText,
    async reverse({ id, current, earlier }, ttlMs) {
      const key = Buffer.from(id, 'latin1');
      const expected = { modRevision: current?.revision ?? 0 };
      try {
        const { kind } = await (earlier === undefined
          ? kv.compareAndDelete(key, expected, call)
          : kv.compareAndSet(key, expected, earlier.read(), {
              ...call,
              ...(ttlMs !== undefined && { ttlMs }),
            }));
        return { kind: kind === 'condition-failed' ? 'changed' : 'done' };
      } catch (error) {
        // Refuse only this key, so that an exhausted quota of one prefix does not stop the undo for other prefixes.
        if (error instanceof StoreError && error.code === 'NO_SPACE')
          return { kind: 'refused', reason: error.message };
        throw error;
      }
    },
  };
}
