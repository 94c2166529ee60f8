/** Finds out which type a schema wants at a path, by validating documents that have only one value. */

import { attempt, type StandardSchema } from '../../../lib/codec/standard-schema.ts';
import { nested } from '../plain-objects.ts';

/** Ends the path of a list's first item. */
const FIRST_ITEM = '.0';

/** The probes of one schema. */
export class TypeProbes {
  readonly #schema: StandardSchema;
  /** The paths, each with a type, at which the schema has accepted a value of a query. */
  readonly #accepted = new Set<string>();

  constructor(schema: StandardSchema) {
    this.#schema = schema;
  }

  isInteger(path: string): boolean {
    return rejectsAt(this.#schema, path, 1.5) && !rejectsAt(this.#schema, path, 2);
  }

  /** See `DocumentShape.expectedType`. */
  expectedType(
    field: string,
    value: string | number,
    { isItem }: { readonly isItem: boolean },
  ): 'Date' | 'number' | undefined {
    const schema = this.#schema;
    const path = isItem ? field + FIRST_ITEM : field;
    if (this.#accepted.has(typeof value + path)) return undefined;
    if (!rejectsAt(schema, path, value)) return void this.#accepted.add(typeof value + path);
    // A schema that coerces also accepts an imitation, which says nothing about its type.
    const fits = (each: unknown): boolean =>
      !rejectsAt(schema, path, each) &&
      rejectsAt(schema, path, { valueOf: () => Number(each), toString: () => String(each) });
    if (typeof value === 'string' && fits(Number(value))) return 'number';
    return fits(new Date(value)) ? 'Date' : undefined;
  }
}

/** Whether a schema reports an issue at a path, for a document that has only this value there. */
function rejectsAt(schema: StandardSchema, path: string, value: unknown): boolean {
  const hasIssue = (field: string, held: unknown, at = field): boolean =>
    [...(attempt(schema, nested(field.split('.'), held))?.issues ?? [])].some(
      (issue) =>
        Array.from(issue.path ?? [], (part) => String(typeof part === 'object' ? part.key : part)).join(
          '.',
        ) === at,
    );
  if (!path.endsWith(FIRST_ITEM)) return hasIssue(path, value);
  const list = path.slice(0, -FIRST_ITEM.length);
  // The issues of a set do not name the item.
  return hasIssue(list, [value], path) || (hasIssue(list, new Set([value])) && !hasIssue(list, new Set()));
}
