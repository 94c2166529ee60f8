/** A range of keys, which are binary strings. An absent bound leaves that side open. */
interface KeyBounds {
  /** Inclusive. */
  readonly from?: string | undefined;
  /** Exclusive. Unlike in a `KeySelection`, an empty string is a bound too, so that the range is empty. */
  readonly to?: string | undefined;
}

/** Whether a key is in a range. */
export function rangeContains({ from = '', to }: KeyBounds, key: string): boolean {
  return key >= from && (to === undefined || key < to);
}
