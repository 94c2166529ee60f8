import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Handle, RecordArena } from '../../../src/core/records/record-arena.ts';

interface StoredChunk {
  readonly handle: Handle;
  readonly chunk: Uint8Array;
}

const sizes = fc.oneof(fc.nat(100), fc.nat(2000), fc.integer({ min: 7000, max: 70_000 }));
const steps = fc.array(fc.record({ size: sizes, byte: fc.nat(255), releases: fc.nat(3), at: fc.nat() }), {
  maxLength: 300,
});

function store(arena: RecordArena, chunk: Uint8Array): Handle {
  const handle = arena.take(chunk.length);
  arena.seek(handle).set(chunk, arena.from);
  return handle;
}

function read(arena: RecordArena, handle: Handle): Uint8Array {
  const page = arena.seek(handle);
  return page.subarray(arena.from, arena.to);
}

test('an arena chunk does not change until it is released', async () => {
  await fc.assert(
    fc.property(steps, (list) => {
      const arena = new RecordArena();
      const stored: StoredChunk[] = [];
      for (const { size, byte, releases, at } of list) {
        const chunk = new Uint8Array(size).fill(byte);
        stored.push({ handle: store(arena, chunk), chunk });
        expect(new Set(stored.map(({ handle }) => handle)).size).toBe(stored.length);
        for (let times = 0; times < releases && stored.length > 0; times++) {
          const [gone] = stored.splice(at % stored.length, 1);
          arena.release(gone!.handle);
        }
      }
      for (const { handle, chunk } of stored) expect(read(arena, handle)).toEqual(chunk);
    }),
  );
});

test('the arena grows with its content, and frees its pages when it is empty', () => {
  const arena = new RecordArena();
  const chunks = Array.from({ length: 50_000 }, (_, at) => new Uint8Array(250).fill(at));
  const handles = chunks.map((chunk) => store(arena, chunk));
  expect(arena.bytes).toBeGreaterThan(chunks.length * 250);
  expect(arena.bytes).toBeLessThan(chunks.length * 300);
  expect(new Set(handles).size).toBe(chunks.length);
  for (const [at, handle] of handles.entries()) expect(read(arena, handle)[0]).toBe(chunks[at]?.[0]);
  // Release the chunks in a scattered order: 7919 is a prime.
  for (let at = 0; at < handles.length; at++) arena.release(handles[(at * 7919) % handles.length]!);
  expect(arena.bytes).toBeLessThan(200_000);
  store(arena, new Uint8Array(900));
  expect(() => read(arena, handles.at(-1)!)).toThrow('a piece that is asked for is there');
});
