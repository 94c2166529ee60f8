/**
 * Records of erasures, in the space of `kvorum-past`:
 * - `erasures`: the latest erasures that are complete in the records, newest first.
 * - `erasing`: the erasure in progress.
 * - `purge`: the log index up to which every member must purge its files (see `replica/persistence/purger.ts`).
 */

import type { Index } from '../../../../lib/base/flavor.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { type Erasure, ERASURES_MAX, type ErasureStep } from './mvcc-requests.ts';

/** An erasure in progress. */
export interface PendingErasure {
  readonly step: ErasureStep;
  /** Log time at which the step is due. */
  readonly dueMs: number;
  /** Log index of the latest request that this erasure fulfils. */
  readonly requestIndex: Index;
  /** Log index of the latest request. If it is above `requestIndex`, another erasure follows this one. */
  readonly latestIndex: Index;
  /** In the step `history`, the last revision to remove; in the step `results`, the last log index. */
  readonly upTo: number;
  /** In the step `results`, the key of the record at which to continue. */
  readonly from?: string;
}

/** Key of the record that lists the erasures, within the space of `kvorum-past`. */
export const ERASURES_KEY = 'erasures';

export function readErasures(records: ReadRecords): readonly Erasure[] {
  return records.get<readonly Erasure[]>(ERASURES_KEY) ?? [];
}

export function readPendingErasure(records: ReadRecords): PendingErasure | undefined {
  return records.get('erasing');
}

export function putPendingErasure(records: Records, pending: PendingErasure): void {
  records.put('erasing', pending);
}

/** Starts an erasure. One that is past its first step may miss the latest deletions, so another will follow it. */
export function requestErasure(records: Records, index: Index, timeMs: number): void {
  const pending = readPendingErasure(records) ?? {
    step: 'orders',
    dueMs: timeMs,
    requestIndex: index,
    upTo: 0,
  };
  putPendingErasure(records, { ...pending, latestIndex: index });
}

/** Records that the erasure in progress is complete in the records, so that the members purge their files. */
export function completeErasure(records: Records, erasure: Erasure): void {
  records.delete('erasing');
  records.put(ERASURES_KEY, [erasure, ...readErasures(records)].slice(0, ERASURES_MAX));
  requestPurge(records, erasure.index);
}

/** Asks every member to remove from its files whatever the records no longer hold after the entry at `index`. */
export function requestPurge(records: Records, index: Index): void {
  records.put('purge', index);
}

/** Returns the log index up to which every member must purge its files; 0 if none has to. */
export function readPurgeIndex(records: ReadRecords): Index {
  return records.get<Index>('purge') ?? 0;
}
