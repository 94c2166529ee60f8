import type { Journal } from './record-journal.ts';
import type { RecordSpace } from './record-space.ts';
import type { RecordTable, Row } from './record-table.ts';

/** Share of a tree's memory that may stay unused although compaction could free it. */
export const SPARE_SHARE: number = 1 / 32;
/** Compaction begins once there was too much spare memory for this many ticks, since a busy store soon reuses it. */
const SPARE_TICKS = 25;
/** Work of one tick, in visited rows. It takes a few milliseconds. */
const TICK_WORK = 400_000;
/** Work to move a row, or a chunk and each of its bytes. */
const MOVE_WORK = { row: 200, chunk: 30, byte: 1 / 16 } as const;

/**
 * Returns the memory of deleted records in the background. It first moves the chunks out of sparse arena pages, and then
 * the last rows of sparse tables into free ones. It is local to a node, and changes no record.
 */
export class RecordCompactor {
  readonly #journal: Journal;
  /** The tables that may still have chunks in draining pages. Only a chunk's row points to it, so all rows are visited. */
  #tables: RecordTable[] = [];
  /** Next row of the last of `#tables`. */
  #row: Row = 0;
  #spareTicks = 0;

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  /** Does one tick's work. Call it between commands. */
  tick(spaces: ReadonlyMap<string, RecordSpace>): void {
    const { chunks, deferred } = this.#journal;
    // Waits until no batch of changes is open: a batch updates the location in the cold chunk that it holds, and would
    // miss a moved copy of that chunk.
    if (chunks.source !== undefined && !deferred.isIdle) return;
    if (this.#tables.length === 0) this.#beginIfDue(spaces);
    // Rows move only after all chunks have moved. Otherwise a row could move to a position that the scan has already
    // passed.
    let rows = Math.floor(this.#moveChunks(TICK_WORK) / MOVE_WORK.row);
    for (const space of spaces.values()) rows = space.shrink(rows);
  }

  #beginIfDue(spaces: ReadonlyMap<string, RecordSpace>): void {
    const { memory, arena } = this.#journal.chunks;
    let { spareBytes } = arena;
    for (const { table } of spaces.values()) spareBytes += table.spareBytes;
    this.#spareTicks = spareBytes > SPARE_SHARE * memory.bytes ? this.#spareTicks + 1 : 0;
    if (this.#spareTicks < SPARE_TICKS) return;
    this.#spareTicks = 0;
    const tables = Array.from(spaces.values(), ({ table }) => table);
    for (const table of tables) table.beginShrinking();
    if (arena.drainSparsePages()) this.#tables = tables;
  }

  /** Returns the unused work, which is above 0 only once all chunks have moved. */
  #moveChunks(work: number): number {
    const { chunks, deferred } = this.#journal;
    let left = work;
    for (let table = this.#tables.at(-1); table !== undefined; table = this.#tables.at(-1)) {
      for (; this.#row < table.rows; this.#row++) {
        if (--left < 0) return 0;
        if (table.isFree(this.#row)) continue;
        const chunk = table.chunkOf(this.#row);
        if (!chunks.arena.isDraining(chunk)) continue;
        left -= MOVE_WORK.chunk + MOVE_WORK.byte * chunks.capacityOf(chunk);
        table.setChunk(this.#row, chunks.arena.copy(chunk), table.bytesOf(this.#row));
        deferred.release(chunk);
      }
      this.#tables.pop();
      this.#row = 0;
    }
    return Math.max(0, left);
  }
}
