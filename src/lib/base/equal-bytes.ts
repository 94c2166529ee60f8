/** From this length, a native comparison is faster than a loop, despite the cost of the call. */
const NATIVE_BYTES_MIN = 100;

/** Whether both arrays contain the same bytes. */
export function equalBytes(left: Uint8Array, right: Uint8Array): boolean {
  if (left.length !== right.length) return false;
  if (left.length >= NATIVE_BYTES_MIN) return Buffer.compare(left, right) === 0;
  for (let at = 0; at < left.length; at++) {
    if (left[at] !== right[at]) return false;
  }
  return true;
}
