/** Parses and formats human-readable timestamps. This file reads no clock. */

/** A timestamp as the commands print it, or in ISO 8601. */
const TIMESTAMP = /^(\d{4}-\d\d-(\d\d))(?:[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?) ?(Z|UTC|[+-]\d\d:?\d\d)?)?$/i;

/**
 * Parses a date such as `2026-01-31`, or a timestamp such as `2026-01-31T12:00Z`, to ms since the Unix epoch. The
 * default zone is UTC. Returns undefined if the text is invalid, or before 1970.
 */
export function parseTimestamp(text: string): number | undefined {
  const timeMs = parseDate(text);
  return timeMs !== undefined && timeMs >= 0 ? timeMs : undefined;
}

/** Like `parseTimestamp`, but also accepts dates before 1970. */
export function parseDate(text: string): number | undefined {
  const [, day = '', ofMonth, time = '00:00', zone = 'Z'] = TIMESTAMP.exec(text.trim()) ?? [];
  const offset = /^[+-]/.test(zone) ? `${zone.slice(0, 3)}:${zone.slice(-2)}` : 'Z';
  const timeMs = Date.parse(`${day}T${time.replace(',', '.')}${offset}`);
  // Also check the day of the month, because JavaScript would parse 31 February as 3 March.
  const isValid = day !== '' && new Date(Date.parse(day)).getUTCDate() === Number(ofMonth);
  return isValid && !Number.isNaN(timeMs) ? timeMs : undefined;
}

/** Formats a timestamp such as `2026-01-31 12:05:09`, in UTC. */
export function timestampText(timeMs: number): string {
  return new Date(timeMs).toISOString().slice(0, 'yyyy-mm-ddThh:mm:ss'.length).replace('T', ' ');
}

/** Formats a timestamp for display, in a form that every time flag accepts: `2026-01-31T12:00:00Z`. */
export function formatTimestamp(moment: Date | number): string {
  return new Date(moment).toISOString().replace(/\.\d+Z$/, 'Z');
}
