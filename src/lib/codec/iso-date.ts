/** Dates in the format of `toISOString`. For the years 1000 to 9999, arithmetic is several times as fast as V8's functions. */

const USUAL =
  /^[1-9]\d{3}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d\.\d{3}Z$/;
const TWO_DIGITS = Array.from({ length: 100 }, (_, number) => String(number).padStart(2, '0'));
/** Days from 1 March of the year 0 to 1970. */
const EPOCH_DAYS = 719_468;
const ZERO = 0x30;

/** Like `toISOString`, but returns undefined for an unusual year or an invalid date. */
export function formatUsualDate(date: Date): string | undefined {
  const year = date.getUTCFullYear();
  if (!(year >= 1_000 && year <= 9_999)) return undefined;
  const day = `${year}-${TWO_DIGITS[date.getUTCMonth() + 1]}-${TWO_DIGITS[date.getUTCDate()]}`;
  const time = `${TWO_DIGITS[date.getUTCHours()]}:${TWO_DIGITS[date.getUTCMinutes()]}:${TWO_DIGITS[date.getUTCSeconds()]}`;
  const ms = date.getUTCMilliseconds();
  return `${day}T${time}.${Math.floor(ms / 100)}${TWO_DIGITS[ms % 100]}Z`;
}

/** Like `new Date(text)`. Null is the invalid date. */
export function parseDate(text: string | null): Date {
  if (typeof text !== 'string' || !USUAL.test(text)) return new Date(text ?? Number.NaN);
  // Years begin in March here, so that a leap day comes last.
  const month = (pairAt(text, 5) + 9) % 12;
  const year = pairAt(text, 0) * 100 + pairAt(text, 2) - (month >= 10 ? 1 : 0);
  const leapDays = (year >> 2) - Math.floor(year / 100) + Math.floor(year / 400);
  const days = year * 365 + leapDays + Math.floor((153 * month + 2) / 5) + pairAt(text, 8) - 1 - EPOCH_DAYS;
  const seconds = ((days * 24 + pairAt(text, 11)) * 60 + pairAt(text, 14)) * 60 + pairAt(text, 17);
  return new Date(seconds * 1_000 + pairAt(text, 20) * 10 + text.charCodeAt(22) - ZERO);
}

function pairAt(text: string, at: number): number {
  return (text.charCodeAt(at) - ZERO) * 10 + text.charCodeAt(at + 1) - ZERO;
}
