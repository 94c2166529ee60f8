import type { CallRecord } from '../calls.ts';
import { CLOCK_RATE_MAX } from '../faults/actions.ts';
import type { CommittedHistory } from '../monitors/reference.ts';
import { claim } from '../violation.ts';

interface Stamped {
  readonly index: number;
  readonly timeMs: number;
  readonly callUs: number;
  readonly returnUs: number;
}

const NAME = 'log time';
/** Tolerance in ms, since both timestamps are rounded to whole ms. */
const ROUNDING_MS = 2;

/**
 * Checks that log time (the timestamps of log entries) never runs faster than the fastest clock. Between two
 * acknowledged commands, log time advances by at most the time from the first command's call to the second command's
 * return. Neither a wall-clock jump nor a leader change may make log time jump.
 *
 * @throws Violation
 */
export function checkLogTime(
  calls: readonly CallRecord[],
  { entries }: Pick<CommittedHistory, 'entries'>,
  startMs = 0,
): void {
  const stamped: Stamped[] = [];
  for (const { call, answer, callUs, returnUs } of calls) {
    if (call.kind !== 'command' || answer.kind !== 'ok') continue;
    const timeMs = entries.get(answer.index)?.logged.timeMs;
    if (timeMs !== undefined) stamped.push({ index: answer.index, timeMs, callUs, returnUs });
  }
  stamped.sort((a, b) => a.index - b.index);
  let before: Stamped = { index: 0, timeMs: startMs, callUs: 0, returnUs: 0 };
  for (const each of stamped) {
    const passedMs = ((each.returnUs - before.callUs) / 1000) * CLOCK_RATE_MAX + ROUNDING_MS;
    const advancedMs = each.timeMs - before.timeMs;
    claim(
      advancedMs <= passedMs,
      NAME,
      () =>
        `from entry ${before.index} to entry ${each.index} log time advanced by ${advancedMs} ms, and at most ${passedMs} ms passed`,
    );
    before = each;
  }
}
