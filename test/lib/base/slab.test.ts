import { expect, test } from 'vitest';
import { COPY_MAX_BYTES, Slab, SLAB_BYTES } from '../../../src/lib/base/slab.ts';

test.for(['copy', 'take'] as const)(
  '%s fills a slab to its last byte, and gives a large array its own memory',
  (method) => {
    const slab = new Slab();
    const next = (bytes: number): Uint8Array =>
      method === 'take' ? slab.take(bytes) : slab.copy(new Uint8Array(bytes));
    expect(next(COPY_MAX_BYTES + 1).buffer.byteLength).toBe(COPY_MAX_BYTES + 1);
    const count = SLAB_BYTES / COPY_MAX_BYTES;
    const parts = Array.from({ length: 2 * count }, () => next(COPY_MAX_BYTES));
    expect(parts.map(({ byteOffset }) => byteOffset)).toEqual(
      parts.map((_, at) => (at % count) * COPY_MAX_BYTES),
    );
    expect(new Set(parts.map(({ buffer }) => buffer)).size).toBe(2);
  },
);
