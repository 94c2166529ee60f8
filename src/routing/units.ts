import { TIMER_MS_MAX } from '../lib/base/cap-timer-delays.ts';
import { StoreError } from '../lib/base/errors.ts';
import { type DurationRule, durationText, durationWithin, readDuration } from '../lib/text/duration.ts';
import type { RateLimit } from './gateway-route.ts';

/** Valid range of request timeouts. */
export const TIMEOUT_RANGE: DurationRule = { min: 1, max: TIMER_MS_MAX };
/** Valid range of browser cache durations, such as that of HSTS. There is no maximum, because they may be years. */
export const CACHE_DURATION_RANGE: DurationRule = { min: 0 };

/** Parses a timeout within {@link TIMEOUT_RANGE}, in ms; undefined if the text is invalid. */
export function readTimeout(text: string): number | undefined {
  return durationWithin(text, TIMEOUT_RANGE);
}

/** Parses a rate limit such as `20/s per user` or `300/s`; undefined if the text is invalid. */
export function readRateLimit(text: string): RateLimit | undefined {
  const found = /^([1-9]\d{0,11}) ?\/ ?([smhd])(?: per (user|key|address))?$/.exec(text);
  if (found === null) return undefined;
  const periodMs = readDuration(`1${found[2]}`) ?? 0;
  const per = found[3] as RateLimit['per'];
  return { requests: Number(found[1]), periodMs, ...(per === undefined ? {} : { per }) };
}

/** Formats a rate limit as {@link readRateLimit} parses it. */
export function rateLimitText({ requests, periodMs, per }: RateLimit): string {
  return `${requests}/${durationText(periodMs).slice(1)}${per === undefined ? '' : ` per ${per}`}`;
}

/**
 * Parses a configuration value with `read`. It throws only if the configuration has not been validated.
 *
 * @throws StoreError CONFIG_INVALID
 */
export function parseOrThrow<T>(text: string, read: (text: string) => T | undefined, what: string): T {
  const value = read(text);
  if (value === undefined) throw new StoreError('CONFIG_INVALID', `there is no ${what} \`${text}\``);
  return value;
}

const NOTHING: readonly string[] = [];

/** Returns the items of a field that may hold one string, a list of strings, or nothing. */
export function listOf(field: string | readonly string[] | undefined): readonly string[] {
  if (field === undefined) return NOTHING;
  return typeof field === 'string' ? [field] : field;
}
