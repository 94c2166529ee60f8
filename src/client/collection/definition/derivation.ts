import { StoreError } from '../../../lib/base/errors.ts';
import { warnOnce } from '../../../lib/process/warn-once.ts';
import {
  type PlainObject,
  isPlain,
  listOnPath,
  nested,
  ownValue,
  patched,
  type DocumentPath,
  textOf,
  valueIn,
  withoutUnset,
  withValues,
} from '../plain-objects.ts';

/** The options `derive` and `derived` of a definition. */
export interface Derivation {
  readonly derive: (document: never) => unknown;
  /** The paths that `derive` owns. Without them, it replaces the top-level fields that it returns, and removes none. */
  readonly paths: readonly string[] | undefined;
}

/**
 * Returns a checked document with its derived fields.
 *
 * @param what - names the document in messages
 * @param stored - the document that it replaces, if the write has read that
 * @throws StoreError BAD_REQUEST
 */
export function withDerived(
  what: string,
  { derive, paths }: Derivation,
  document: PlainObject,
  stored: PlainObject | undefined,
): PlainObject {
  const invalid = (problem: string): StoreError =>
    new StoreError('BAD_REQUEST', `derive() for ${what} ${problem}`);
  const derived = derive(withoutUnset(document) as never);
  if (!isPlain(derived)) throw invalid('must be synchronous, and return an object of fields');
  if (paths === undefined) {
    const lost = firstLost(document, derived, stored, [])?.join('.');
    if (lost !== undefined)
      warnOnce(
        `derive() for ${what} replaces the object around ${lost}, which is lost: list the paths that it computes in \`derived\``,
        { code: 'KVORUM_DERIVE_DROPS_FIELD', subject: what },
      );
    return { ...document, ...derived };
  }
  const undeclared = firstUndeclared(derived, paths, '');
  if (undeclared !== undefined) throw invalid(`returns ${undeclared}, which is not listed in \`derived\``);
  return paths.reduce((result, path) => {
    const list = listOnPath(result, path);
    if (list !== undefined) throw invalid(`cannot own ${path}, since ${list} is a list`);
    const documentPath = path.split('.');
    const value = valueIn(derived, documentPath);
    const without = withValues(result, [[documentPath, undefined]]);
    return (value === undefined ? without : patched(without, nested(documentPath, value))) as PlainObject;
  }, document);
}

function firstUndeclared(derived: PlainObject, paths: readonly string[], prefix: string): string | undefined {
  for (const [name, value] of Object.entries(derived)) {
    const path = prefix + name;
    if (value === undefined || (paths.includes(path) && !name.includes('.'))) continue;
    const found =
      isPlain(value) && paths.some((each) => each.startsWith(`${path}.`))
        ? firstUndeclared(value, paths, `${path}.`)
        : path;
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Finds a nested field that the caller has given, and that an object of `derive` lacks. */
function firstLost(
  input: PlainObject,
  derived: PlainObject,
  stored: unknown,
  path: DocumentPath,
): DocumentPath | undefined {
  for (const [name, value] of Object.entries(input)) {
    const replacement = ownValue(derived, name);
    const old = ownValue(stored, name);
    const isDropped = path.length > 0 && value !== undefined && !Object.hasOwn(derived, name);
    if (isDropped && textOf(value) !== textOf(old)) return [...path, name];
    const lost =
      isPlain(value) && isPlain(replacement)
        ? firstLost(value, replacement, old, [...path, name])
        : undefined;
    if (lost !== undefined) return lost;
  }
  return undefined;
}
