import { isOptions } from './is-options.ts';

/** The choices of a read's `from`, besides a node's id. */
export const READ_TARGETS: readonly unknown[] = ['leader', 'any', 'nearest'];

/**
 * Names with which callers make a write conditional, here or in other stores. A write refuses those that it does not
 * honour. `lock` is a field of a fence that was passed without `{ fence }`.
 */
const CONDITIONS = setOf(`
  fence lock dryRun dry_run dryrun modRevision
  if ifAbsent ifExists ifHeld ifLocked ifMatch ifMissing ifModRevision ifNoneMatch ifNotExists ifPresent ifRev
  ifRevision ifRevisions ifUnchanged ifValue ifVersion onlyIf condition cas compare expect expected
  expectedRevision expectedValue expectedVersion prevExist prevIndex prevValue nx NX xx XX`);

/** Names with which callers select fewer records. A destructive write also refuses those that it does not honour. */
const BOUNDS = setOf(`
  prefix from to start end rangeEnd range_end startKey endKey until upTo before after since gt gte lt lte startsWith equal
  limit max count filter where match except exclude id ids key keys index indexes state version value
  olderThan olderThanMs ageMs revision toRevision beforeRevision afterRevision fromRevision
  createRevision createRevisionMin createRevisionMax modRevisionMin modRevisionMax`);

/** The bounds that may repeat an earlier argument, as in `kv.delete(request.key, request)`. */
const IDENTIFIERS = setOf('id key prefix index');

/** The conditions and bounds that an empty string switches off. For any other, it is a value to compare with. */
const OFF_IF_EMPTY = setOf('ifMatch ifNoneMatch prefix from to');

/** The conditions that any falsy value switches off. */
const SWITCHES = setOf('dryRun dry_run dryrun nx NX xx XX');

/** Declares what a call changes. */
export interface CallScope {
  /** How much harm the call does if it ignores an argument. A `destructive` write then changes more than its caller meant. */
  readonly effect: 'read' | 'write' | 'destructive';
  /**
   * How many records a destructive call selects by a name or a range in its arguments, such as keys or a lock's holders.
   * An `id` or a numeric `from` cannot narrow such a call, and a `limit` cannot narrow one record. Without this field,
   * each of them counts as a bound.
   */
  readonly selects?: 'one' | 'several';
}

/**
 * Whether a call would change more than its caller meant if it ignored a field: a condition of a write, or a bound of a
 * destructive one.
 *
 * @param others - other arguments of the call. A field that repeats one of them takes effect there
 */
export function isHarmfulToIgnore(
  fields: object,
  name: string,
  { effect, selects }: CallScope,
  others: readonly unknown[],
): boolean {
  const value: unknown = Reflect.get(fields, name);
  if (effect === 'read' || isSwitchedOff(name, value)) return false;
  // `ifExists` is safe to ignore, since deleting what does not exist changes nothing anyway.
  if (effect === 'destructive' && name === 'ifExists') return false;
  // A workflow's run may serve as options, and its `version` is that of the workflow.
  if (name === 'version' && typeof Reflect.get(fields, 'step') === 'function') return false;
  if (!CONDITIONS.has(name) && !(effect === 'destructive' && isBound(name, value, selects))) return false;
  return !others.some((other) =>
    isOptions(other) ? other[name] === value : IDENTIFIERS.has(name) && other === value,
  );
}

function isSwitchedOff(name: string, value: unknown): boolean {
  if (value === null || value === false) return true;
  return (value === '' && OFF_IF_EMPTY.has(name)) || (!value && SWITCHES.has(name));
}

/** Whether a field could narrow what a destructive call selects. */
function isBound(name: string, value: unknown, selects: CallScope['selects']): boolean {
  switch (name) {
    case 'id':
      return selects === undefined;
    case 'from':
      // In options that are shared with reads, `from` selects the node that responds, by a word or by its id.
      return !READ_TARGETS.includes(value) && (selects === undefined || typeof value !== 'number');
    case 'limit':
      return value !== Infinity && (selects !== 'one' || value === 0);
    case 'keys':
      // A listed quota, which is a range too, has the number of its keys there.
      return typeof value !== 'number';
    default:
      return BOUNDS.has(name);
  }
}

function setOf(names: string): ReadonlySet<string> {
  return new Set(names.trim().split(/\s+/));
}
