/** The order of the reports about one payment or refund, and the states that it has had. From cluster version 22 on. */

import type { At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { movedMinor } from './money.ts';
import { createRefusal, type Refused } from './refusal.ts';
import { EARLIER_STATES_MAX } from './shop-limits.ts';
import type { Payment, Refund } from './shop-types.ts';

interface Timed {
  readonly eventWallMs?: number | undefined;
}

/** Whether the provider's times of two reports are known. */
export function haveTimes(one: Timed, other: Timed): boolean {
  return one.eventWallMs !== undefined && other.eventWallMs !== undefined;
}

/** Returns by how much a report's event is later than a row's; 0 if that is unknown. */
export function timeAfter(row: Timed, report: Timed): number {
  return haveTimes(row, report) ? (report.eventWallMs ?? 0) - (row.eventWallMs ?? 0) : 0;
}

/** Returns the row with the report's time, if that is the latest one. */
export function withLatestTime<Row extends Payment | Refund>(row: Row, { eventWallMs }: Timed): Row {
  return eventWallMs !== undefined && eventWallMs > (row.eventWallMs ?? -1) ? { ...row, eventWallMs } : row;
}

/** Returns a row in its next state. It remembers the last one once money has moved, so that no export changes later. */
export function withEarlierState<Row extends Payment | Refund>(
  before: Row,
  after: Row,
  at: At,
): Row | Refused {
  const { state, amountMinor, recordedWallMs, earlier = [] } = before;
  if (at.clusterVersion < SINCE.placedReports || (movedMinor(before) === 0 && earlier.length === 0))
    return after;
  if (earlier.length >= EARLIER_STATES_MAX)
    return createRefusal('order-limit', `a payment or refund changes at most ${EARLIER_STATES_MAX} times`);
  return { ...after, earlier: [...earlier, { state, amountMinor, recordedWallMs }] };
}
