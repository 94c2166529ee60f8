import { readFileSync, writevSync } from 'node:fs';
import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';

/** A write to a block device, or a flush of its cache, which has no data. */
export interface DiskEvent {
  readonly timeMs: number;
  readonly offset: number;
  readonly data: Uint8Array;
}

/** What a power cut does to the unflushed writes: it loses all of them, some of their pages, or some of their sectors. */
export const LOSSES = ['dropped', 'reordered', 'torn'] as const;

/** A power cut just before a point in time. */
export interface PowerCut {
  readonly timeMs: number;
  readonly loss: (typeof LOSSES)[number];
}

const BLOCK_BYTES = { reordered: 4096, torn: 512 } as const;
/** Time, offset and length of an event, as doubles. */
const HEADER_BYTES = 24;

/** Returns the monotonic time that all processes of a host share. */
export function hostTimeMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

export function isFlush({ data }: DiskEvent): boolean {
  return data.length === 0;
}

export function appendEvent(journal: number, offset: number, data: Uint8Array): void {
  writevSync(journal, [new Float64Array([hostTimeMs(), offset, data.length]), data]);
}

export function readJournal(path: string): readonly DiskEvent[] {
  const bytes = readFileSync(path);
  const events: DiskEvent[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = at + HEADER_BYTES + bytes.readDoubleLE(at + 16);
    const data = bytes.subarray(at + HEADER_BYTES, end);
    events.push({ timeMs: bytes.readDoubleLE(at), offset: bytes.readDoubleLE(at + 8), data });
    at = end;
  }
  return events;
}

/** Returns the writes that survive a power cut: all flushed ones, and random pieces of the others. */
export function survivingWrites(
  events: readonly DiskEvent[],
  cut: PowerCut,
  random: SeededRandom,
): readonly DiskEvent[] {
  const issued = events.filter(({ timeMs }) => timeMs < cut.timeMs);
  const flushed = issued.findLastIndex(isFlush) + 1;
  const writes = issued.slice(0, flushed).filter((event) => !isFlush(event));
  if (cut.loss === 'dropped') return writes;
  const size = BLOCK_BYTES[cut.loss];
  const share = random.pick([0.5, 0.9]);
  for (const { timeMs, offset, data } of issued.slice(flushed)) {
    // ext4 itself does not survive a torn superblock.
    if (offset === 0) continue;
    for (let at = 0; at < data.length; at += size)
      if (random.chance(share))
        writes.push({ timeMs, offset: offset + at, data: data.subarray(at, at + size) });
  }
  return writes;
}
