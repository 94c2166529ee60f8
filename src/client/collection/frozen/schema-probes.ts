/**
 * Finds out what a schema's output depends on. Standard Schema offers only `validate`, so each probe validates a changed
 * or an observed copy of a document.
 */

import { types } from 'node:util';
import { copyOf, defineAt, type DocumentPath, textOf, valueIn, withValues } from '../plain-objects.ts';

/** Returns a schema's output; undefined if the document does not fit. */
export type RunSchema = (document: unknown) => unknown;

/**
 * `input`: the output at a path depends on the input there. `derived`: it does not. `fallback`: the schema accepts
 * anything there, so its output may be a substitute for a value that it does not know.
 */
export type Origin = 'input' | 'derived' | 'fallback';

/** How other input has changed the output at a path. `unknown` if the output is random. */
type Effect = 'changed' | 'same' | 'unknown';

/** Numbers from here on are taken for times: September 2001 in ms. */
const TIMESTAMP_MIN = 1e12;

/** Returns the origin of the schema's output at a path. If unclear, it is `input`, which keeps the stored value. */
export function originOf(run: RunSchema, document: unknown, path: DocumentPath): Origin {
  if (!isRead(run, document, path)) return isRandom(run, document, path) ? 'input' : 'derived';
  let isTested = false;
  for (const other of [undefined, ...otherValues(valueIn(document, path))]) {
    const effect = tryValues(run, document, [[path, other]])?.(path);
    if (effect === 'changed' || (effect === 'unknown' && other !== undefined)) return 'input';
    isTested ||= effect === 'same';
  }
  if (!isTested) return 'input';
  const output = run(withValues(document, [[path, Symbol('invalid')]]));
  return output === undefined || (timeOf(valueIn(output, path)) ?? 0) >= TIMESTAMP_MIN
    ? 'derived'
    : 'fallback';
}

/** Runs a schema with other values at some paths. Returns their effect on each path; undefined if they do not fit. */
export function tryValues(
  run: RunSchema,
  document: unknown,
  values: readonly (readonly [DocumentPath, unknown])[],
): ((path: DocumentPath) => Effect) | undefined {
  // The runs before and after show what changes with the clock or at random.
  const outputs = [run(document), run(withValues(document, values))];
  if (outputs[1] === undefined) return undefined;
  outputs.push(run(document));
  return (path) => {
    const [before, tried, after] = outputs.map((output) => valueIn(output, path));
    const [from = Number.NaN, time = Number.NaN, to = Number.NaN] = [before, tried, after].map(timeOf);
    if (textOf(tried) === textOf(before) || (from <= time && time <= to)) return 'same';
    return tried === undefined || from <= to || textOf(before) === textOf(after) ? 'changed' : 'unknown';
  };
}

/** Whether each run gives another value that is not a time, such as a generated ID or secret. */
function isRandom(run: RunSchema, document: unknown, path: DocumentPath): boolean {
  const next = (): unknown => valueIn(run(document), path);
  const first = next();
  if ((timeOf(first) ?? 0) >= TIMESTAMP_MIN) return false;
  // A clock in another format may tick once between the runs.
  const text = textOf(next());
  return text !== textOf(first) && text !== textOf(next());
}

function isRead(run: RunSchema, document: unknown, path: DocumentPath): boolean {
  const copy = copyOf(document);
  const value = valueIn(copy, path);
  let reads = 0;
  const get = (): unknown => {
    reads++;
    return value;
  };
  defineAt(copy, path, { get });
  return run(copy) === undefined || reads > 0;
}

/** Returns other values of the same type, near and far, so that neither rounding nor a bound hides a dependency. */
function otherValues(value: unknown): readonly unknown[] {
  if (typeof value === 'string') return [`x${value}`, value.slice(0, -1), ''];
  if (typeof value === 'number') return [0, 1, 2 * value + 1, 1_000_000];
  if (typeof value === 'bigint') return [0n, 2n * value + 1n];
  if (typeof value === 'boolean') return [!value];
  if (types.isDate(value)) return [new Date(0), new Date(2 * value.getTime())];
  return Array.isArray(value) ? [[], value.slice(1)] : [];
}

function timeOf(value: unknown): number | undefined {
  if (typeof value === 'string') return /^\d{4}-\d\d-\d\dT/.test(value) ? Date.parse(value) : undefined;
  return types.isDate(value) || Number.isInteger(value) ? Number(value) : undefined;
}
