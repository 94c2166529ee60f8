/**
 * All Kvorum processes write JSON lines with these fields: `time`, `level`, `event` or `message`, `service`,
 * `instance`, and `requestId` if the line is about a request. Other applications use other formats, so the parser also
 * understands the fields of common loggers, and treats everything else as plain text.
 */

import { isObject } from '../../lib/base/is-object.ts';

export const LEVELS = ['debug', 'info', 'warn', 'error'] as const;
export type Level = (typeof LEVELS)[number];

export type Fields = Readonly<Record<string, unknown>>;

/** A parsed log line. */
export interface LogLine {
  /** Timestamp from the writer's clock, in ms since the Unix epoch. Undefined if the line has none. */
  readonly timeMs: number | undefined;
  /** Level of the line. Undefined if it has none, like most plain-text lines. */
  readonly level: Level | undefined;
  readonly message: string;
  /** All other fields. */
  readonly fields: Fields;
}

const TIME_FIELDS = ['time', 'timestamp', '@timestamp', 'ts'];
const MESSAGE_FIELDS = ['event', 'message', 'msg'];
const LEVEL_WORDS: Readonly<Record<string, Level>> = {
  trace: 'debug',
  debug: 'debug',
  info: 'info',
  notice: 'info',
  warn: 'warn',
  warning: 'warn',
  error: 'error',
  err: 'error',
  fatal: 'error',
  critical: 'error',
};
/** Matches a timestamp at the start of a line. Without a time zone, it is in this host's local time. */
const LEADING_TIME =
  /^\[?(\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d{1,9})?(?: ?(?:Z|[+-]\d\d:?\d\d))?)\b\]?/;
/** Matches a numeric Unix timestamp, which some loggers write as a string. */
const EPOCH_TIME = /^\d{9,}(?:\.\d+)?$/;
const ERROR = /\b(?:error|exception|traceback|fatal|panic)\b|\w(?:Error|Exception)\b/i;
/** Extracts the request id from the line that a server prints when a request fails because of a bug. */
const REQUEST = /^request ([\w.:/+=-]{1,128}) failed: /;
const WARNING = /\bwarn(?:ing)?\b/i;

/** Parses a log line of any application. */
export function readLine(text: string): LogLine {
  const fields = objectIn(text);
  if (fields === undefined) return readText(text);
  const timeKey = TIME_FIELDS.find((key) => fields[key] !== undefined);
  const messageKey = MESSAGE_FIELDS.find((key) => typeof fields[key] === 'string');
  const shown = new Set([timeKey, messageKey, 'level']);
  return {
    timeMs: timeKey === undefined ? undefined : parseTimestampMs(fields[timeKey]),
    level: levelOf(fields['level']),
    message: messageKey === undefined ? '' : String(fields[messageKey]),
    fields: Object.fromEntries(Object.entries(fields).filter(([key]) => !shown.has(key))),
  };
}

function readText(text: string): LogLine {
  const [, time] = LEADING_TIME.exec(text) ?? [];
  const level = WARNING.test(text) ? 'warn' : ERROR.test(text) ? 'error' : undefined;
  return {
    timeMs: time === undefined ? undefined : parseTimestampMs(time),
    level,
    message: text,
    fields: {},
  };
}

/**
 * Returns the JSON object in a line, or undefined if the line is not JSON. If a killed process left a partial line and
 * the restarted process appended its first line to it, the appended object is returned.
 */
export function objectIn(text: string): Fields | undefined {
  if (!text.startsWith('{') || !text.endsWith('}')) return undefined;
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : undefined;
  } catch {
    const next = Math.max(text.lastIndexOf('{"time":'), text.lastIndexOf('{"program":'));
    return next > 0 ? objectIn(text.slice(next)) : undefined;
  }
}

/** Returns ms since the Unix epoch, or undefined if the value is not a valid timestamp. */
function parseTimestampMs(value: unknown): number | undefined {
  const text = String(value);
  const time = EPOCH_TIME.test(text)
    ? epochToMs(Number(text))
    : text.replace(',', '.').replace(' ', 'T').replace(' ', '');
  const timeMs = new Date(time).getTime();
  return Number.isNaN(timeMs) ? undefined : timeMs;
}

/** Converts a Unix timestamp to ms. Loggers use s, ms, µs or ns, and the magnitude shows which. */
function epochToMs(time: number): number {
  if (time < 1e11) return time * 1_000;
  if (time < 1e14) return time;
  return time < 1e17 ? time / 1e3 : time / 1e6;
}

function levelOf(value: unknown): Level | undefined {
  // Pino's numeric levels range from 10 for `trace` to 60 for `fatal`.
  if (typeof value === 'number')
    return value >= 50 ? 'error' : value >= 40 ? 'warn' : value >= 30 ? 'info' : 'debug';
  const word = String(value).toLowerCase();
  return Object.hasOwn(LEVEL_WORDS, word) ? LEVEL_WORDS[word] : undefined;
}

/**
 * Formats a process's output as a JSON line, with `time` as the first field. If the output is already JSON, its fields
 * override those in `processFields`.
 *
 * @param processFields - fields that identify the writing process
 */
export function jsonLineOf(text: string, processFields: Fields): string {
  const time = new Date().toISOString();
  const given = objectIn(text);
  if (given !== undefined) {
    const timeMs = parseTimestampMs(given[TIME_FIELDS.find((key) => given[key] !== undefined) ?? '']);
    const timestamp = timeMs === undefined ? time : new Date(timeMs).toISOString();
    const { time: _, level, ...others } = given;
    return JSON.stringify({ time: timestamp, level: levelOf(level) ?? 'info', ...processFields, ...others });
  }
  const [, message = text, code] = /^error: (.*) \(([A-Z][A-Z_]+)\)$/s.exec(text) ?? [];
  const level = code === undefined ? (readText(text).level ?? 'info') : 'error';
  const [, requestId] = REQUEST.exec(text) ?? [];
  const about = { ...(code !== undefined && { code }), ...(requestId !== undefined && { requestId }) };
  return JSON.stringify({ time, level, message, ...about, ...processFields });
}
