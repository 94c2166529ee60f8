import { checkIgnoredFields, isOptions, type Signature } from '../calls/option-names.ts';
import type { WriteOptions } from '../options.ts';
import type { KeyRange } from './key-types.ts';

const PREFIX = { prefix: true } as const;
const BOUNDS = { from: true, to: true } as const;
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
  // Building the request reports any other value.
  if (!isOptions(range)) return;
  const known = 'prefix' in range ? PREFIX : BOUNDS;
  checkIgnoredFields(range, 'its range', { call, effect, known, advice: ADVICE }, [
    { fence: options?.fence },
  ]);
}
