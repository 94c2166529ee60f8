/**
 * Keeps the stored values that a schema would not write again as they are: the fields of another deployment, which it
 * strips, and the results of its own transformations, which it would transform twice. Throughout, `known` is the schema's
 * output for `stored`, or undefined if the stored document does not fit the schema.
 */

import type { FieldMap } from '../../core/machine/framework/field.ts';
import { byteOrder } from '../../lib/base/binary-string.ts';
import { toTypedJson } from '../../lib/codec/typed-json.ts';
import { isPlain, own } from './plain-objects.ts';

/** The values of one stored document that its schema strips or changes. */
export class ForeignValues {
  /** Their texts by path. All items of a list have the same path, since an update may move them. */
  readonly #texts = new Map<string, Set<string>>();
  readonly #stored: unknown;
  readonly #known: unknown;

  constructor(stored: unknown, known: unknown) {
    this.#stored = stored;
    this.#known = known;
    this.#collect(stored, known, '');
  }

  /** Omits the stored fields that a map of `field` types would reject. */
  without(changed: unknown, map: FieldMap): unknown {
    return knownFields(changed, map, (path) => this.#texts.has(path));
  }

  /**
   * Returns the schema's `output` for the `changed` document, with the foreign values.
   *
   * @param patch - the fields that the caller has set explicitly, which are always transformed
   */
  restore(output: unknown, changed: unknown, patch: unknown): unknown {
    if (this.#texts.size === 0) return output;
    return this.#withCarried(withUnknown(output, this.#stored, this.#known), changed, patch, '');
  }

  #collect(stored: unknown, known: unknown, path: string): void {
    if (stored === known) return;
    if (Array.isArray(stored)) stored.forEach((item, at) => this.#collect(item, own(known, at), `${path}[]`));
    else if (isPlain(stored))
      for (const name in stored) this.#collect(stored[name], own(known, name), pathOf(path, name));
    if (isPlain(stored) ? isPlain(known) : Array.isArray(stored) && stored.length === own(known, 'length'))
      return;
    const text = textOf(stored);
    if (text !== textOf(known)) this.#texts.set(path, (this.#texts.get(path) ?? new Set()).add(text));
  }

  /** Stores the foreign values that the caller has passed along as they are. */
  #withCarried(output: unknown, changed: unknown, patch: unknown, path: string): unknown {
    const mayKeep = output === undefined || (this.#known !== undefined && patch === undefined);
    if (mayKeep && this.#texts.get(path)?.has(textOf(changed)) === true) return changed;
    if (Array.isArray(output) && Array.isArray(changed) && output.length === changed.length)
      return output.map((item, at) => this.#withCarried(item, changed[at], own(patch, at), `${path}[]`));
    if (!isPlain(output) || !isPlain(changed)) return output;
    const fields = Object.entries(changed).map(([name, value]) => [
      name,
      this.#withCarried(own(output, name), value, own(patch, name), pathOf(path, name)),
    ]);
    return { ...output, ...Object.fromEntries(fields) };
  }
}

/** Omits the fields that are not in a map of `field` types, or only those of them that `omits` selects. */
export function knownFields(
  value: unknown,
  map: FieldMap | undefined,
  omits: (path: string) => boolean = () => true,
  path = '',
): unknown {
  if (map === undefined) return value;
  if (Array.isArray(value)) return value.map((item) => knownFields(item, map, omits, `${path}[]`));
  if (!isPlain(value)) return value;
  const kept = Object.entries(value).filter(
    ([name]) => Object.hasOwn(map, name) || !omits(pathOf(path, name)),
  );
  return Object.fromEntries(
    kept.map(([name, each]) => [name, knownFields(each, map[name]?.fields, omits, pathOf(path, name))]),
  );
}

/** Adds the stored fields that the schema strips. A list item gets those of the one stored item that it equals otherwise. */
function withUnknown(output: unknown, stored: unknown, known: unknown): unknown {
  if (Array.isArray(output) && Array.isArray(known) && known.length === own(stored, 'length')) {
    const texts = known.map(textOf);
    const origins = new Map<string, number>();
    texts.forEach((text, at) => origins.set(text, origins.has(text) ? -1 : at));
    return output.map((item, at) => {
      const text = textOf(item);
      const origin = output.length === texts.length && texts[at] === text ? at : (origins.get(text) ?? -1);
      return withUnknown(item, own(stored, origin), known[origin]);
    });
  }
  if (!isPlain(output) || !isPlain(stored) || !isPlain(known)) return output;
  const fields = Object.entries(stored).map(([name, value]) => {
    const isUnknown = !Object.hasOwn(known, name) && own(output, name) === undefined;
    return [name, isUnknown ? value : withUnknown(own(output, name), value, own(known, name))];
  });
  return { ...output, ...Object.fromEntries(fields) };
}

function pathOf(path: string, name: string): string {
  return path + JSON.stringify(name);
}

/** Returns a text that equal values share, whatever the order of their fields. */
function textOf(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(textOf).join()}]`;
  if (!isPlain(value)) return toTypedJson(value);
  const names = Object.keys(value).filter((name) => value[name] !== undefined);
  return `{${names
    .sort(byteOrder)
    .map((name) => pathOf('', name) + textOf(value[name]))
    .join()}}`;
}
