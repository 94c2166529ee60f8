/** Checks that a request's body is typed JSON which `fromTaggedValue` converts without a loss or a guess. */

import type { IncomingMessage } from 'node:http';
import { isObject } from '../../lib/base/is-object.ts';
import { findRoundedInteger } from '../../lib/codec/exact-json.ts';
import { pointerTo } from '../../lib/schema/json-pointer.ts';
import { invalidBodyField } from '../shared/input-validator.ts';
import { parseBody } from '../shared/read-body.ts';
import type { ApiLimits } from './api-limits.ts';

const RFC_3339 = /^\d{4}-\d\d-\d\d[T ](?:[01]\d|2[0-3]):\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)$/i;
export const TIME_RULE = 'an RFC 3339 time with a zone, such as 2030-01-31T12:00:00Z';

type TagRule = readonly [rule: string, holds: (content: unknown, limits: ApiLimits) => boolean];

const TAGS = new Map<string | undefined, TagRule>([
  ['$date', [TIME_RULE, isTime]],
  [
    '$bytes',
    [
      'padded base64',
      (text) => typeof text === 'string' && Buffer.from(text, 'base64').toString('base64') === text,
    ],
  ],
  [
    '$bigint',
    [
      'digits as text, within bigintLengthMax',
      (text, limits) => matches(/^-?\d+$/, text) && text.length <= limits.bigintLengthMax,
    ],
  ],
  ['$number', ['NaN, Infinity or -Infinity as text', (text) => matches(/^(?:NaN|-?Infinity)$/, text)]],
  ['$set', ['a list', Array.isArray]],
  ['$map', ['a list of pairs', isPairs]],
  [
    '$object',
    [
      'a list of names with their values',
      (list) => isPairs(list) && list.every(([name]) => typeof name === 'string'),
    ],
  ],
]);

/**
 * Parses a body, and returns it with its tags.
 *
 * @throws Problem `invalid`, `malformed-json` or `wrong-content-type`
 */
export function parseTypedBody(request: IncomingMessage, bytes: Buffer, limits: ApiLimits): unknown {
  const path: string[] = [];
  let rounded: number | undefined;
  const throwInvalid = (detail: string): never => {
    throw invalidBodyField(pointerTo(path).toWellFormed(), detail);
  };
  const check = (value: unknown): void => {
    if (typeof value === 'string' && !value.isWellFormed()) throwInvalid('has an unpaired surrogate');
    if (typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER) {
      rounded ??= Number(findRoundedInteger(bytes.toString()));
      if (value === rounded || !Number.isFinite(value))
        throwInvalid('would be rounded: send {"$bigint":"DIGITS"}');
    }
    if (!isObject(value)) return;
    if (path.length === limits.depthMax)
      throwInvalid(`is nested more than ${limits.depthMax} levels deep (depthMax)`);
    const names = Object.keys(value);
    const [rule, holds] = (names.length === 1 && TAGS.get(names[0])) || [];
    for (const name of names) {
      path.push(name);
      if (holds?.(value[name], limits) === false) throwInvalid(`must be ${rule}`);
      check(name);
      check(value[name]);
      path.pop();
    }
  };
  const body = parseBody(request, bytes);
  check(body);
  return body;
}

/** Whether a text follows `TIME_RULE`. `Date` alone would accept 31 February. */
export function isTime(text: unknown): boolean {
  if (!matches(RFC_3339, text) || Number.isNaN(Date.parse(text))) return false;
  const day = text.slice(0, 10);
  return new Date(day).getUTCDate() === Number(day.slice(-2));
}

function matches(pattern: RegExp, text: unknown): text is string {
  return typeof text === 'string' && pattern.test(text);
}

function isPairs(list: unknown): list is readonly (readonly unknown[])[] {
  return Array.isArray(list) && list.every((pair) => Array.isArray(pair) && pair.length === 2);
}
