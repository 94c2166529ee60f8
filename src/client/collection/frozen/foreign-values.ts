/**
 * Keeps the stored values that a schema would not write again as they are: the fields of another deployment, which it
 * strips, and the results of its own transformations, which it would transform twice. Values that it derives from other
 * fields or from the clock are not kept. Throughout, `known` is the schema's output for `stored`, or undefined if
 * the document does not fit the schema. Outputs are aligned with their inputs, see pair-items.ts.
 */

import { pathOf, withUnknown } from '../definition/unknown-fields.ts';
import {
  firstChange,
  isPlain,
  ownValue,
  type DocumentPath,
  textOf,
  valueIn,
  withoutUnset,
  withValues,
} from '../plain-objects.ts';
import { type Origin, originOf, type RunSchema, tryValues } from './schema-probes.ts';

/** A schema's view of a stored document. */
export interface KnownDocument {
  /** The stored document, or the changed one if only that fits the schema. */
  readonly input: unknown;
  readonly known: unknown;
  readonly run: RunSchema;
  /** Like `run`, for paths within list items: the output is aligned if the schema moves those items. */
  readonly runInLists: RunSchema;
}

/** The values at one path that the schema strips or changes. All items of a list have the same path, since an update may move them. */
interface Foreign {
  /** For the text of each stored value, the text of the schema's output. */
  readonly texts: Map<string, string>;
  /** One of these values' paths, with list positions, at which the schema has an output. */
  samplePath: DocumentPath | undefined;
  origin?: Origin;
}

/** One value of an update: as the schema, the caller, the patch and the stored document have it. */
interface Versions {
  readonly output: unknown;
  readonly changed: unknown;
  readonly patch: unknown;
  readonly stored: unknown;
}

/** The values of one stored document that its schema strips or changes, during one update. */
export class ForeignValues {
  /** The paths of derived values that cannot follow their sources. Filled by `restore`. */
  readonly stale: string[] = [];
  readonly #byPath = new Map<string, Foreign>();
  readonly #stored: unknown;
  readonly #view: KnownDocument;
  readonly #sum: string | undefined;
  /** The paths at which a stored value has replaced the schema's output. */
  readonly #kept: DocumentPath[] = [];
  /** The paths of derived values that the caller has passed along, and whether their sources are unchanged. */
  readonly #derived: { readonly path: DocumentPath; readonly isSame: boolean }[] = [];

  /** @param sum - the path of an increment's result, if the schema has transformed that */
  constructor(stored: unknown, view: KnownDocument, sum: string | undefined) {
    this.#sum = sum;
    this.#stored = stored;
    this.#view = view;
    this.#collect(stored, view.known, []);
  }

  /**
   * Returns the schema's `output` for the `changed` document, with the foreign values.
   *
   * @param patch - the fields that the caller has set explicitly, which are transformed unless they repeat a list item
   */
  restore(output: unknown, changed: unknown, patch: unknown): unknown {
    if (this.#byPath.size === 0 && this.#sum === undefined) return output;
    const stored = this.#stored;
    const whole = withUnknown(output, changed, withoutReplaced(stored, this.#view.input), this.#view.known);
    const restored = this.#withCarried({ output: whole, changed, patch, stored }, []);
    if (this.#kept.length === 0 || this.#derived.length === 0) return restored;
    // The schema has seen the kept values transformed twice, so what it derives from them is wrong.
    const effectOn = tryValues(
      this.#runFor(this.#derived.flatMap(({ path }) => path)),
      withoutUnset(changed),
      this.#kept.map((path) => [path, withoutGaps(valueIn(output, path))]),
    );
    const wrong = this.#derived.filter(({ path }) => effectOn?.(path) === 'changed');
    this.stale.push(...wrong.filter(({ isSame }) => !isSame).map(({ path }) => path.join('.')));
    return withValues(
      restored,
      wrong.map(({ path }) => [path, valueIn(changed, path)]),
    );
  }

  #runFor(path: DocumentPath): RunSchema {
    return path.some((name) => typeof name === 'number') ? this.#view.runInLists : this.#view.run;
  }

  #collect(stored: unknown, known: unknown, documentPath: DocumentPath): void {
    if (stored === known) return;
    if (Array.isArray(stored))
      stored.forEach((item, at) => this.#collect(item, ownValue(known, at), [...documentPath, at]));
    else if (isPlain(stored))
      for (const name in stored) this.#collect(stored[name], ownValue(known, name), [...documentPath, name]);
    if (
      isPlain(stored) ? isPlain(known) : Array.isArray(stored) && stored.length === ownValue(known, 'length')
    )
      return;
    const text = textOf(stored);
    const knownText = textOf(known);
    if (text === knownText) return;
    const path = documentPath.reduce(pathOf, '');
    const foreign = this.#byPath.get(path) ?? { texts: new Map(), samplePath: undefined };
    this.#byPath.set(path, foreign);
    foreign.texts.set(text, knownText);
    if (known !== undefined) foreign.samplePath ??= documentPath;
  }

  /** Stores the foreign values that the caller has passed along as they are. */
  #withCarried(versions: Versions, path: DocumentPath): unknown {
    if (this.#keeps(versions, path)) return versions.changed;
    const { output, changed, patch, stored } = versions;
    const inner = (name: string | number, given: unknown): unknown => {
      const each = {
        output: ownValue(output, name),
        changed: ownValue(changed, name),
        stored: ownValue(stored, name),
      };
      return this.#withCarried({ ...each, patch: given }, [...path, name]);
    };
    if (Array.isArray(output) && Array.isArray(changed)) {
      const items = new Set(patch !== undefined && Array.isArray(stored) ? stored.map(textOf) : []);
      return output.map((_, at) =>
        inner(at, items.has(textOf(changed[at])) ? undefined : ownValue(patch, at)),
      );
    }
    if (!isPlain(output) || !isPlain(changed)) return output;
    return {
      ...output,
      ...Object.fromEntries(Object.keys(changed).map((name) => [name, inner(name, ownValue(patch, name))])),
    };
  }

  #keeps({ output, changed, patch, stored }: Versions, path: DocumentPath): boolean {
    if (path.join('.') === this.#sum) {
      this.#kept.push(path);
      return true;
    }
    const foreign = this.#byPath.get(path.reduce(pathOf, ''));
    const knownText = foreign?.texts.get(textOf(changed));
    if (foreign === undefined || knownText === undefined) return false;
    if (knownText === '' && output === undefined) return true;
    // A patch can only change a list by repeating the rest of it.
    const isInList = Array.isArray(changed) || path.some((name) => typeof name === 'number');
    const isGiven = patch !== undefined && !(isInList && textOf(changed) === textOf(stored));
    // Nothing is known of a stored item that the schema had filtered out.
    if (!isGiven && knownText === '' && typeof path.at(-1) === 'number') return true;
    if (isGiven || foreign.samplePath === undefined) return false;
    foreign.origin ??= originOf(this.#runFor(foreign.samplePath), this.#view.input, foreign.samplePath);
    const isSame = textOf(output) === knownText;
    const keeps = foreign.origin === 'input' || (foreign.origin === 'fallback' && isSame);
    if (keeps) this.#kept.push(path);
    else this.#derived.push({ path, isSame });
    return keeps;
  }
}

/** Omits the stored list items at whose positions `input` has other items. */
function withoutReplaced(stored: unknown, input: unknown): unknown {
  if (stored === input) return stored;
  if (Array.isArray(stored))
    return stored.map((item, at) =>
      firstChange(item, ownValue(input, at)) === undefined ? item : undefined,
    );
  if (!isPlain(stored)) return stored;
  return Object.fromEntries(
    Object.entries(stored).map(([name, each]) => [name, withoutReplaced(each, ownValue(input, name))]),
  );
}

function withoutGaps(aligned: unknown): unknown {
  return Array.isArray(aligned) ? aligned.filter((item) => item !== undefined) : aligned;
}
