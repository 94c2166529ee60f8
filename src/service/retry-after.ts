import { TIMER_MS_MAX } from '../lib/base/cap-timer-delays.ts';

/** Converts a `Retry-After` header, in seconds or as a date, to a delay in ms. Undefined if it is missing or invalid. */
export function retryAfterMs(header: string | null | undefined): number | undefined {
  if (header === undefined || header === null) return undefined;
  const text = header.trim();
  const timeMs = /^\d{1,7}(?:\.\d+)?$/.test(text) ? Number(text) * 1_000 : Date.parse(text) - Date.now();
  return Number.isNaN(timeMs) ? undefined : Math.min(TIMER_MS_MAX, Math.max(0, timeMs));
}
