import type { Readable } from 'node:stream';

/**
 * Takes all bytes that a paused stream has buffered, without waiting for more. A stream that has ended then emits `end`.
 *
 * Since Node.js 26, one `read()` returns only the first chunk. `read(readableLength)` returns all, but emits no `end`.
 */
export function readBuffered(stream: Readable): Buffer {
  const first = (stream.read() as Buffer | null) ?? Buffer.alloc(0);
  if (stream.readableLength === 0) return first;
  const chunks = [first];
  while (stream.readableLength > 0) chunks.push(stream.read() as Buffer);
  return Buffer.concat(chunks);
}
