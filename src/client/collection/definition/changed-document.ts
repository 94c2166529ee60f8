/**
 * The rules for what a write stores: only a fixed point of the schema, every field that the caller gives, and every stored
 * value that the caller does not name. A write that cannot keep all three is refused.
 */

import { StoreError } from '../../../lib/base/errors.ts';
import {
  type DocumentPath,
  patched,
  type PlainObject,
  valueIn,
  withoutUnset,
  withValues,
} from '../plain-objects.ts';
import { isAny, partShape } from '../shape/shape-variants.ts';
import { areLists, findDifferences, isSame } from './differences.ts';
import type { DocumentParser } from './document-parser.ts';
import { declaredPart, type FieldRules, isDerived, UnknownFields } from './unknown-fields.ts';
import { writeRefusal } from './write-refusals.ts';

export interface DocumentRules {
  /** Names the document in messages. */
  readonly what: string;
  readonly parser: DocumentParser;
  /** The paths that `derive` owns. */
  readonly derived: readonly string[];
}

/** What a write does with the stored document. `normalize` merges too, but the schema may change stored values. */
export type WriteMode = FieldRules['mode'] | 'normalize';

const STORED_MISFIT_ADVICE =
  "The stored document does not fit the schema either. Correct it in the update, or use a schema that accepts its own output and other deployments' documents.";

/**
 * Returns the document to store where none is stored, without its derived fields.
 *
 * @throws StoreError BAD_REQUEST
 */
export function newDocument(
  { what, parser, derived }: DocumentRules,
  given: unknown,
  output: PlainObject = parser.parse(given),
): PlainObject {
  const differences = findDifferences(given, output);
  const { changed, dropped, added } = differences;
  if (changed.length + dropped.length + added.length === 0) return output;
  if (changed.length + dropped.length > 0)
    refuseLosses(
      what,
      new UnknownFields(given, output, { mode: 'replace', shape: parser.accepted, derived }),
    );
  parser.requireSettled(output, differences);
  return output;
}

/**
 * Returns the document to store in place of another, without its derived fields.
 *
 * @param given - the whole document, as the caller wants it
 * @throws StoreError BAD_REQUEST
 */
export function changedDocument(
  rules: DocumentRules,
  stored: PlainObject,
  given: unknown,
  mode: WriteMode,
): PlainObject {
  const { what, parser, derived } = rules;
  const fitting = parser.knownPart(stored);
  const output = parseChanged(parser, given, { isMisfit: fitting === undefined && mode !== 'replace' });
  const origin = {
    stored,
    known: fitting ?? knownOfMisfit(parser, stored, given),
    isExact: fitting !== undefined,
  };
  const unknown = new UnknownFields(given, output, {
    mode: mode === 'normalize' ? 'merge' : mode,
    shape: parser.accepted,
    derived,
    origin,
  });
  refuseLosses(what, unknown);
  const differences = findDifferences(given, output);
  if (!isSame(given, output)) parser.requireSettled(output, differences);
  const { changed } = differences;
  if (changed.length > 0) {
    const versions = { stored, fitting, given, output };
    if (mode === 'merge') refuseAlteredValues(rules, changed, versions);
    if (unknown.kept.length > 0) refuseOverriding(rules, changed, unknown.kept, versions);
  }
  return unknown.document as PlainObject;
}

interface Versions {
  readonly stored: PlainObject;
  /** The schema's output for `stored`; undefined if that does not fit. */
  readonly fitting: unknown;
  readonly given: unknown;
  /** The schema's output for `given`. */
  readonly output: PlainObject;
}

function parseChanged(
  parser: DocumentParser,
  given: unknown,
  { isMisfit }: { readonly isMisfit: boolean },
): PlainObject {
  try {
    return parser.parse(given);
  } catch (error) {
    if (!isMisfit || !(error instanceof StoreError)) throw error;
    throw new StoreError(error.code, error.message, { advice: STORED_MISFIT_ADVICE, issues: error.issues });
  }
}

/** A stored document that does not fit, for example because it lacks a new field, may fit with the changes. */
function knownOfMisfit(parser: DocumentParser, stored: PlainObject, given: unknown): unknown {
  if (!isAny(parser.accepted)) return declaredPart(stored, parser.accepted);
  return parser.knownPart(withoutUnset(patched(stored, given))) ?? stored;
}

function refuseLosses(what: string, { losses }: UnknownFields): void {
  const [first] = losses;
  if (first === undefined) return;
  const paths = losses.filter(({ reason }) => reason === first.reason).map(({ path }) => path);
  throw writeRefusal(what, first.reason, paths);
}

/**
 * Refuses a write in which the schema changes a value that the caller has only passed along, such as a newer deployment's
 * enum value that a fallback would replace. In a list, nothing shows which values those are.
 *
 * @param changed - the paths at which the output differs from the given document
 */
function refuseAlteredValues(
  { what, parser, derived }: DocumentRules,
  changed: readonly DocumentPath[],
  { stored, fitting, given }: Versions,
): void {
  const altered = changed.filter((path) => {
    const isComputed = path.reduce(partShape, parser.accepted).length === 0;
    if (isComputed || isDerived(derived, path)) return false;
    const old = valueIn(stored, path);
    const isPassedAlong = isSame(old, valueIn(given, path));
    if (old === undefined || fitting === undefined) return isPassedAlong;
    const isUnsettled = findDifferences(old, valueIn(fitting, path)).changed.length > 0;
    return isUnsettled && (isPassedAlong || areLists(old, old));
  });
  if (altered.length > 0) throw writeRefusal(what, 'altered', altered);
}

/** Refuses a write in which a function of the schema replaces a given value by that of a field which it then drops. */
function refuseOverriding(
  { what, parser }: DocumentRules,
  changed: readonly DocumentPath[],
  kept: readonly DocumentPath[],
  { given, output }: Versions,
): void {
  const removals = kept.map((path) => [path, undefined] as const);
  const without = parser.tryParse(withValues(given, removals));
  // A list is not compared, since its new items may get generated defaults.
  const differs = (path: DocumentPath): boolean => {
    const value = valueIn(output, path);
    return !areLists(value, value) && !isSame(value, valueIn(without, path));
  };
  if (without !== undefined && changed.some(differs)) throw writeRefusal(what, 'overriding', kept);
}
