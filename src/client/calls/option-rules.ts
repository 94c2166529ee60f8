/** The options that many methods share. */

import type { Rules } from '../../lib/base/read-fields.ts';
import { IS_PURE_READ } from '../../lib/base/read-options.ts';
import type { CallOptions, ReadOptions, WriteOptions } from '../options.ts';
import type { WatchOptions } from './watches.ts';

export const CALL_OPTIONS: Rules<CallOptions> = { signal: 'signal', timeoutMs: 'number' };
export const WRITE_OPTIONS: Rules<WriteOptions> = { ...CALL_OPTIONS, fence: true };
export const FENCE_OPTION: Rules<Pick<WriteOptions, 'fence'>> = { fence: true };

/** The options of a read that has no choice of consistency, such as a wait for a result. */
export const WAIT_OPTIONS: Rules<CallOptions> = pureRead(CALL_OPTIONS);

/** The options of a read that only the connected node serves. */
export const ADMIN_READ_OPTIONS: Rules<Pick<ReadOptions, keyof CallOptions | 'consistency'>> = {
  ...WAIT_OPTIONS,
  consistency: { linearizable: true, lease: true, stale: true },
};
export const READ_OPTIONS: Rules<ReadOptions> = { ...ADMIN_READ_OPTIONS, maxStaleMs: true, from: true };
export const WATCH_OPTIONS: Rules<WatchOptions> = pureRead({
  signal: 'signal',
  fromRevision: 'number',
  isBackground: 'boolean',
});

/** The advice of a method that yields all items, where `limit` would suggest a total. */
export const PAGE_SIZE_ADVICE =
  'It has no `limit`: leave the loop to stop early, and set the size of each read with `pageSize`.';

/** Marks a table with `IS_PURE_READ`. A spread keeps the mark. */
export function pureRead<const Known extends object>(known: Known): Known {
  return { ...known, [IS_PURE_READ]: true };
}
