import { isObject } from '../lib/base/is-object.ts';
import { tryOr } from '../lib/base/try-or.ts';

/** A `Date`, a `Temporal.Instant` or a `Temporal.ZonedDateTime`. The type needs none of Temporal's declarations. */
export type PointInTime = Date | { readonly epochMilliseconds: number };

/** Returns a point in time in ms since 1970; NaN if the value is none. Untyped callers may also pass a string or a number. */
export function toWallMs(time: PointInTime): number {
  const value = isObject(time) && 'epochMilliseconds' in time ? time.epochMilliseconds : time;
  // `new Date` would read null as 1970, and throws for Temporal's other types, which have no time zone.
  return tryOr(() => new Date(value ?? Number.NaN).getTime(), Number.NaN);
}
