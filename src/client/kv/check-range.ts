import { StoreError } from '../../lib/base/errors.ts';
import { isOptions } from '../calls/is-options.ts';
import { checkIgnoredFields, READ_OPTIONS, type Signature, WRITE_OPTIONS } from '../calls/option-names.ts';
import type { WriteOptions } from '../options.ts';
import type { KeyRange } from './key-types.ts';

const PREFIX = { prefix: true } as const;
const BOUNDS = { from: true, to: true } as const;
/** One object may serve as both the range and the options. */
const OPEN_RANGE_FIELDS = { ...BOUNDS, ...READ_OPTIONS, ...WRITE_OPTIONS, inParts: true } as const;
const ADVICE = 'A range is either { prefix } or { from, to }, and options are a separate argument.';

/**
 * Reports the fields that a range's form does not use, such as `to` beside `prefix`.
 *
 * @param options - the call's options, which may be the same object
 * @throws StoreError BAD_REQUEST if a destructive call would ignore a bound or a condition
 */
export function checkRange(
  range: KeyRange,
  { call, effect }: Pick<Signature, 'call' | 'effect'>,
  options?: WriteOptions,
): void {
  // A range that is no object is reported when the request is built.
  if (!isOptions(range)) return;
  const known = 'prefix' in range ? PREFIX : BOUNDS;
  if (effect === 'destructive' && !('prefix' in range) && range.to === undefined)
    refuseOpenRange(range, call);
  checkIgnoredFields(range, 'its range', { call, effect, known, advice: ADVICE }, [
    { fence: options?.fence },
  ]);
}

/** In a range without an end, any unknown field may be a misspelt `to`, and ignoring it would affect all later keys. */
function refuseOpenRange(range: object, call: string): void {
  const [name] =
    Object.entries(range).find(
      ([each, value]) => value !== undefined && !Object.hasOwn(OPEN_RANGE_FIELDS, each),
    ) ?? [];
  if (name === undefined) return;
  const message = `${call} would ignore ${JSON.stringify(name)} in its range, which has no end`;
  throw new StoreError('BAD_REQUEST', message, { outcome: 'not-applied', advice: ADVICE });
}
