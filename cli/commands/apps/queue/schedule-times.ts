import { runTimes } from '../../../../src/client/jobs/run-times.ts';
import { TimeZone } from '../../../../src/lib/calendar/time-zone.ts';
import { timestampText } from '../../../../src/lib/text/timestamp.ts';

/**
 * Returns the next run time of a schedule, in ms since the Unix epoch. Undefined if there is no next run, or if the
 * schedule is in the format of a later release.
 *
 * @param text - the schedule as the cluster stores it
 */
export function nextRunMs(text: string): number | undefined {
  return runTimes({ schedule: text }, Date.now())?.nextMs;
}

/** Formats a time in the schedule's time zone, such as `2026-12-28 06:30 Europe/Berlin`. */
export function formatScheduleTime(text: string, timeMs: number): string {
  const zone = new TimeZone(text.startsWith('every ') ? 'UTC' : (text.split(' ').at(-1) ?? 'UTC'));
  return `${timestampText(zone.wallClockMs(timeMs)).replace(/:00$/, '')} ${zone.name}`;
}
