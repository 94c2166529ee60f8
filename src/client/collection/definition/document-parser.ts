import type { Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { type FieldMap, readFields } from '../../../core/machine/framework/field.ts';
import { Fields, parse } from '../../../core/machine/framework/parse.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { isRecord } from '../../../lib/base/is-object.ts';
import { tryOr } from '../../../lib/base/try-or.ts';
import {
  attempt,
  isStandardSchema,
  outputOf,
  type StandardSchema,
  validate,
} from '../../../lib/codec/standard-schema.ts';
import { issuesOfFields } from '../../stored-values.ts';
import { type DocumentPath, type PlainObject, withoutUnset } from '../plain-objects.ts';
import { readShape } from '../shape/read-shape.ts';
import { ANY } from '../shape/shape-variants.ts';
import { type Differences, findDifferences, isSame, pathKey } from './differences.ts';
import { declaredPart } from './unknown-fields.ts';
import { writeRefusal } from './write-refusals.ts';

/** Time in ms within which `Date.now()` changes. */
const CLOCK_TICK_MS = 1.1;
/** Maximum number of sets of changed paths for which a parser waits that long. The keys of a record can make any number. */
const CHANGES_MAX = 1_000;

/** Runs the schema of a collection, whichever library it comes from. */
export class DocumentParser {
  readonly #what: string;
  /** Undefined accepts every document. */
  readonly #schema: StandardSchema | FieldMap | undefined;
  /** The schema in a form that strips unknown fields, which tells them from the fields that an update removes. */
  #stripping: StandardSchema | undefined;
  #accepted: Shape | undefined;
  /** The sets of changed paths for which an output has stayed the same across a tick of the clock. */
  readonly #ignoringClock = new Set<string>();

  /** @param what - names the document in messages */
  constructor(what: string, schema: StandardSchema | FieldMap | undefined) {
    this.#what = what;
    this.#schema = schema;
  }

  /** What the schema's definition says that it accepts. */
  get accepted(): Shape {
    return (this.#accepted ??= this.#schema === undefined ? ANY : readShape(this.#schema, 'input'));
  }

  /**
   * Returns the schema's output. An undefined field counts as absent, which some libraries would not accept.
   *
   * @throws StoreError BAD_REQUEST
   */
  parse(input: unknown): PlainObject {
    const schema = this.#schema;
    const isStandard = isStandardSchema(schema);
    const output = isStandard ? this.#validate(schema, input) : input;
    if (!isRecord(output)) throw new StoreError('BAD_REQUEST', `${this.#what} must be an object`);
    return isStandard || schema === undefined ? output : this.#readFields(schema, output);
  }

  /**
   * Refuses an output that the schema would reject or change, since each later update passes it to the schema again.
   *
   * @param differences - what the schema has changed in the given document
   * @throws StoreError BAD_REQUEST
   */
  requireSettled(output: PlainObject, { changed, added }: Differences): void {
    // A schema that reads the clock would otherwise pass within a millisecond, and be refused only now and then. It may
    // read the clock only for some documents, which then differ in what it changes.
    const paths = [...changed, ...added.map(({ path }) => path)].map(pathKey);
    const change = [...new Set(paths)].join('\n');
    const isNew = !this.#ignoringClock.has(change) && this.#ignoringClock.size < CHANGES_MAX;
    if (isNew) waitForClockTick();
    const again = this.tryParse(output);
    if (!isSame(output, again))
      throw writeRefusal(this.#what, 'unsettled', [this.#unsettledPath(output, again)]);
    if (isNew) this.#ignoringClock.add(change);
  }

  /** Like `parse`, but returns undefined if the document does not fit. */
  tryParse(input: unknown): PlainObject | undefined {
    try {
      return this.parse(input);
    } catch {
      // A transformation may throw for a value that is already its output.
      return undefined;
    }
  }

  /** Returns the output without the fields that the schema does not know; undefined if the document does not fit. */
  knownPart(document: unknown): unknown {
    const schema = this.#schema;
    if (!isStandardSchema(schema)) return declaredPart(document, this.accepted);
    this.#stripping ??= strippingOf(schema);
    return outputOf(this.#stripping, document);
  }

  #unsettledPath(output: PlainObject, again: unknown): DocumentPath {
    if (again === undefined) {
      const [issue] = (isStandardSchema(this.#schema) && attempt(this.#schema, output)?.issues) || [];
      const keys = Array.from(issue?.path ?? [], (part) => (typeof part === 'object' ? part.key : part));
      return keys.map((key) => (typeof key === 'number' ? key : String(key)));
    }
    const { changed, dropped, added } = findDifferences(output, again);
    return changed[0] ?? (dropped[0] ?? added[0])?.path ?? [];
  }

  #validate(schema: StandardSchema, input: unknown): unknown {
    try {
      return validate(this.#what, schema, input);
    } catch (error) {
      if (!(error instanceof StoreError) || error.issues === undefined) throw error;
      return validate(this.#what, schema, withoutUnset(input));
    }
  }

  /** Strips unknown fields, as most libraries do. `field` types themselves would reject those of a newer deployment. */
  #readFields(map: FieldMap, input: PlainObject): PlainObject {
    const declared = declaredPart(withoutUnset({ ...input }), this.accepted);
    const parsed = parse(() => {
      const fields = new Fields(this.#what, declared);
      return fields.finish(readFields(fields, map));
    });
    if (parsed.kind === 'parsed') return parsed.value;
    throw new StoreError(parsed.code, parsed.message, {
      issues: issuesOfFields(this.#what, input, map, parsed.message),
    });
  }
}

/** Blocks until `Date.now()` has changed, so that two runs of a schema show whether it reads the clock. */
export function waitForClockTick(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, CLOCK_TICK_MS);
}

/** Unlike other libraries, arktype passes unknown fields through by default. */
function strippingOf(
  schema: StandardSchema & { onDeepUndeclaredKey?(rule: 'delete'): StandardSchema },
): StandardSchema {
  // Arktype throws for a union whose branches would strip different fields from one value. The schema then stays as is.
  return tryOr(() => schema.onDeepUndeclaredKey?.('delete') ?? schema, schema);
}
