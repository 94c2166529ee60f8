import { StoreError } from '../../../lib/base/errors.ts';
import { isPlain } from '../../../lib/base/is-object.ts';
import {
  type PlainObject,
  listOnPath,
  nested,
  patched,
  valueIn,
  withoutUnset,
  withValues,
} from '../plain-objects.ts';

/** The options `derive` and `derived` of a definition. */
export interface Derivation {
  readonly derive: (document: never) => unknown;
  /** The paths that `derive` owns. */
  readonly paths: readonly string[];
}

/**
 * Returns a checked document with its derived fields.
 *
 * @param what - names the document in messages
 * @throws StoreError BAD_REQUEST
 */
export function withDerived(what: string, { derive, paths }: Derivation, document: PlainObject): PlainObject {
  const invalid = (problem: string): StoreError =>
    new StoreError('BAD_REQUEST', `derive() for ${what} ${problem}`);
  const derived = derive(withoutUnset(document) as never);
  if (!isPlain(derived)) throw invalid('must be synchronous, and return an object of fields');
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
