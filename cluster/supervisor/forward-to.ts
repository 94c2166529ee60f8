import { Writable } from 'node:stream';

/**
 * Returns a destination for a child's output, which keeps the backpressure of `output`, but discards what that refuses.
 * A direct `pipe` stops reading after an error, so the child would block in its next write.
 */
export function forwardTo(output: Writable): Writable {
  return new Writable({
    decodeStrings: false,
    write: (chunk: string | Uint8Array, _, done) => void output.write(chunk, () => done()),
  });
}
