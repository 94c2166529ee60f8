import { pickFields } from '../../lib/base/read-fields.ts';
import { CALL_OPTIONS } from '../calls/option-rules.ts';
import { timeLeft } from '../calls/time-left.ts';
import type { ReadOptions } from '../options.ts';
import type { CollectionChannel } from './collection-channel.ts';
import { readLiveSnapshot } from './live/scan-snapshot.ts';
import { type AnyIndexRange, countedSpan } from './queries/index-range.ts';
import { prefixFilter } from './queries/prefix-filter.ts';

/** Counts the documents of a range at one revision. It reads them only if `startsWith` omits a part of the span. */
export async function countDocuments(
  channel: CollectionChannel,
  index: string | undefined,
  range: AnyIndexRange,
  options: ReadOptions,
): Promise<{ readonly count: number; readonly revision: number }> {
  const span = countedSpan(channel.defined, index, range);
  const hasPrefix = prefixFilter(channel.defined, index, range);
  if (hasPrefix === undefined) return channel.read({ kind: 'count', ...span }, options);
  const query = { span: { ...span, reverse: false }, hasPrefix, keysOnly: true };
  // Stale pages could go back in time, so these reads are linearizable.
  const call = timeLeft(pickFields(options, CALL_OPTIONS));
  const { rows, revision } = await readLiveSnapshot(channel, query, call);
  return { count: rows.length, revision };
}
