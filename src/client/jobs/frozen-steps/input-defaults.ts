/** The values that a schema adds to a job's input. It may generate them, such as a random ID, so a workflow records them. */

import { isDeepStrictEqual } from 'node:util';
import { isObject } from '../../../lib/base/is-object.ts';
import { tryOr } from '../../../lib/base/try-or.ts';
import { fromTypedJson, toTypedJson } from '../../../lib/codec/typed-json.ts';

type Path = readonly string[];
type Defaults = readonly (readonly [path: Path, value: unknown])[];

/** Maximum number of characters of the recorded values. More is not a default but a transformation. */
const DEFAULTS_LENGTH_MAX = 65_536;
const DEPTH_MAX = 16;

/**
 * Returns the defaults in a schema's output, serialized; undefined if it has none.
 *
 * @param sent - the input before the schema was applied
 */
export function findDefaults(sent: unknown, parsed: unknown): string | undefined {
  const defaults = [...addedPaths(sent, parsed, [])]
    .map((path) => [path, valueAt(parsed, path)] as const)
    .filter(([, value]) => isStorable(value));
  const text = toTypedJson(defaults);
  return defaults.length === 0 || text.length > DEFAULTS_LENGTH_MAX ? undefined : text;
}

/** Returns the input with the recorded defaults in place of those that its schema has just generated. */
export function withDefaults<Input>(input: Input, text: string): Input {
  return (fromTypedJson(text) as Defaults).reduce(
    (root, [path, value]) => withValue(root, path, value) as Input,
    input,
  );
}

function* addedPaths(sent: unknown, parsed: unknown, path: Path): Generator<Path> {
  if (!isContainer(parsed)) {
    if (sent === undefined && parsed !== undefined) yield path;
  } else if (path.length < DEPTH_MAX && (sent === undefined || isObject(sent)))
    for (const [key, value] of Object.entries(parsed))
      yield* addedPaths(valueAt(sent, [key]), value, [...path, key]);
}

/** Copies the containers on the path, since a schema may have frozen them. */
function withValue(root: unknown, [key, ...rest]: Path, value: unknown): unknown {
  if (key === undefined) return value;
  if (!isContainer(root)) return root;
  const part = { [key]: withValue(valueAt(root, [key]), rest, value) };
  return Array.isArray(root) ? Object.assign([...root], part) : { ...root, ...part };
}

function valueAt(root: unknown, path: Path): unknown {
  return path.reduce((part, key) => (isObject(part) ? part[key] : undefined), root);
}

function isContainer(value: unknown): value is object {
  return Array.isArray(value) || (isObject(value) && Object.getPrototypeOf(value) === Object.prototype);
}

/** Whether a value is read back as it is. */
function isStorable(value: unknown): boolean {
  return tryOr(() => isDeepStrictEqual(fromTypedJson(toTypedJson(value)), value), false);
}
