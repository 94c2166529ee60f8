/** What a definition adds to a stored document when it reads it. */

import { AsyncLocalStorage } from 'node:async_hooks';
import type { Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { attempt, outputOf, type StandardSchema } from '../../../lib/codec/standard-schema.ts';
import { fromTaggedValue } from '../../../lib/codec/typed-json.ts';
import { withBuffers } from '../../stored-values.ts';
import { withKey } from '../collection-errors.ts';
import { copyOf, type DocumentPath, ownValue, type PlainObject } from '../plain-objects.ts';
import { compileSearch, type DefaultSearch } from '../shape/apply-defaults.ts';
import { readShape } from '../shape/read-shape.ts';
import { hasTransformedPart, hasUnknownPart, partShape } from '../shape/shape-variants.ts';
import { readDeclaredDefaults } from './declared-defaults.ts';
import { areLists, findDifferences, isSame, itemsIn, type LoneField, pathKey } from './differences.ts';
import { waitForClockTick } from './document-parser.ts';
import { generatedDefaultError } from './incomplete-error.ts';

/** What the definition has decided once, so that all its reads agree. */
interface Decisions {
  readonly defaults: Shape;
  /** The searches for the constants that are added before the schema runs, and for the generated defaults. */
  readonly constants: DefaultSearch | undefined;
  readonly generated: DefaultSearch | undefined;
  /** The schema's output, if a function of the schema may add or change fields in it; otherwise empty. */
  readonly computing: Shape;
}

/** Maximum number of computed paths for which a reader waits for the clock. The keys of a record can make any number. */
const PATHS_MAX = 1_000;
const FIND = { adds: false } as const;
const ADD = { adds: true } as const;

/**
 * Adds a copy of each constant default that a document lacks, and then the fields that the schema computes. It never returns
 * the schema's output, which would drop unknown fields, and transform stored values.
 */
export class DocumentReader {
  readonly #collection: string;
  readonly #key: string;
  readonly #schema: StandardSchema;
  /** A default may depend on the request, so it is evaluated in the context of the definition, not of its first reader. */
  readonly #inOwnContext = AsyncLocalStorage.snapshot();
  /** The paths of the computed values that have stayed the same across a tick of the clock. */
  readonly #ignoringClock = new Set<string>();
  #decided: Decisions | undefined;

  /** @param key - the key field, by which errors name a document */
  constructor(collection: string, key: string, schema: StandardSchema) {
    this.#collection = collection;
    this.#key = key;
    this.#schema = schema;
  }

  /** What the schema accepts, with its defaults. See `readDeclaredDefaults`. */
  get defaults(): Shape {
    return this.#decisions.defaults;
  }

  /**
   * Converts a stored document, as `JSON.parse` returns it, in place.
   *
   * @throws StoreError BAD_REQUEST with `refusesGenerated`, if it lacks a value that would differ with each read
   */
  read(json: unknown, { refusesGenerated }: { readonly refusesGenerated: boolean }): PlainObject {
    const schema = this.#schema;
    const { constants, generated, computing } = this.#decisions;
    const lacking = refusesGenerated ? generated?.(json, FIND) : undefined;
    // A transformation may replace a default, which only a comparison with the stored document shows.
    const mayReplace = computing.length > 0 && constants?.(json, FIND) !== undefined;
    const stored = mayReplace ? fromTaggedValue(copyOf(json)) : undefined;
    constants?.(json, ADD);
    const converted = fromTaggedValue(json) as PlainObject;
    // If the schema rejects the document, it may expect a `Buffer` where the conversion has made a `Uint8Array`.
    const first = attempt(schema, converted);
    const document =
      first?.issues === undefined ? converted : (withBuffers(schema, converted) as PlainObject);
    const result = document === converted ? first : attempt(schema, document);
    // A document that does not fit the schema gets no generated default, and no migration could store one.
    if (result?.issues !== undefined) return document;
    if (lacking !== undefined) this.#refuse(document, lacking);
    const differences = findDifferences(stored ?? document, result?.value);
    if (differences.added.length === 0) return document;
    const added = differences.added.flatMap((field) => {
      const parent = stored === undefined ? field.parent : partAt(document, field.path.slice(0, -1));
      return isSame(ownValue(parent, field.path.at(-1) ?? ''), field.value) ? [] : { ...field, parent };
    });
    for (const { parent, path, value } of refusesGenerated ? this.#repeatable(document, added) : added)
      Reflect.set(parent, path.at(-1) ?? '', value);
    return document;
  }

  /** Returns the added fields that each read may add, and refuses the others. */
  #repeatable(document: PlainObject, added: readonly LoneField[]): readonly LoneField[] {
    const { defaults, computing } = this.#decisions;
    const hasConstant = ({ path }: LoneField): boolean =>
      path.reduce(partShape, defaults).some((variant) => variant.default !== undefined);
    const computed = added.filter((field) => {
      const { path } = field;
      if (path.reduce(partShape, defaults).some(({ isGenerated }) => isGenerated))
        this.#refuse(document, path);
      // Otherwise the field's own default has given the definition no value, so it gives a read none either.
      return isComputedAt(computing, path) || hasConstant(field);
    });
    if (computed.length === 0) return computed;
    // Within one millisecond, both runs would read the same time. The wait blocks the process, so it happens only until a
    // path has passed, and not at all once too many have.
    const isFull = this.#ignoringClock.size >= PATHS_MAX;
    const paths = isFull ? [] : computed.map(({ path }) => pathKey(path));
    if (paths.some((path) => !this.#ignoringClock.has(path))) waitForClockTick();
    const run = (): unknown => outputOf(this.#schema, document);
    const again = computed.some(hasConstant) ? this.#inOwnContext(run) : run();
    for (const { path, value } of computed)
      if (!isSame(value, partAt(again, path))) this.#refuse(document, path);
    for (const path of paths) this.#ignoringClock.add(path);
    return computed;
  }

  #refuse(document: PlainObject, path: DocumentPath): never {
    throw withKey(generatedDefaultError(this.#collection, path), document[this.#key]);
  }

  get #decisions(): Decisions {
    return (this.#decided ??= this.#inOwnContext(() => {
      const { all: defaults, early } = readDeclaredDefaults(this.#schema);
      const output = readShape(this.#schema, 'output');
      return {
        defaults,
        constants: compileSearch(early, 'default'),
        generated: compileSearch(defaults, 'isGenerated'),
        computing: hasUnknownPart(output) || hasTransformedPart(output) ? output : [],
      };
    }));
  }
}

/** Whether a path leads through a part that the schema transforms, or that its shape does not describe. */
function isComputedAt(shape: Shape, [step, ...rest]: DocumentPath): boolean {
  if (step === undefined) return false;
  return (
    shape.some((each) => each.isTransformed ?? each.isUnknown) || isComputedAt(partShape(shape, step), rest)
  );
}

/** Like `valueIn`, but a position may also be that of a set or a map. */
function partAt(document: unknown, path: DocumentPath): PlainObject {
  return path.reduce<unknown>(
    (value, step) => ownValue(areLists(value, value) ? itemsIn(value) : value, step),
    document,
  ) as PlainObject;
}
