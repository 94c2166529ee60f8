import type { RecoveryPoint } from '../../../core/machine/features/backup/backup-requests.ts';
import type { Index, Revision } from '../../../lib/base/flavor.ts';
import { digestInChunk, digestsDiffer } from '../../../node/backup/command-digest.ts';
import { describeEntries } from '../../../node/backup/describe-entries.ts';
import type { LogChunk } from '../../../node/backup/log-chunk.ts';

/** A segment is stored as soon as it has this many bytes. */
const SEGMENT_BYTES: number = 32 * 1024 * 1024;

/** The chunks that have been read from the cluster, and are not stored yet. */
export class PendingSegment {
  #chunks: Uint8Array[] = [];
  #bytes = 0;
  #revision: Revision | undefined;
  #wallMs: number | undefined;
  #commandDigest: string | undefined;
  /** The segment contains the entries after this index. */
  afterIndex: Index;
  lastIndex: Index;
  /** Whether an entry may have changed data. If not, the entries only keep sessions and leases alive. */
  hasChanges = false;

  constructor(afterIndex: Index) {
    this.afterIndex = afterIndex;
    this.lastIndex = afterIndex;
  }

  get chunks(): readonly Uint8Array[] {
    return this.#chunks;
  }

  get isFull(): boolean {
    return this.#bytes >= SEGMENT_BYTES;
  }

  /** The latest state that the entries are known to reach. */
  get point(): RecoveryPoint | undefined {
    if (this.#revision === undefined || this.#wallMs === undefined) return undefined;
    // Subtract 1 ms, because later commands that are not in this segment may have the same time as its last command.
    return { revision: this.#revision, wallMs: Math.max(0, Math.floor(this.#wallMs) - 1) };
  }

  /**
   * Whether the next chunk continues a different history than the entries read so far, which means that the cluster was
   * rolled back meanwhile.
   */
  divergesFrom({ header }: LogChunk): boolean {
    return digestsDiffer(header.commandDigest, this.#commandDigest);
  }

  add(chunk: LogChunk): void {
    const { lastIndex, revision } = chunk.header;
    if (lastIndex === this.lastIndex) return;
    const { wallMs, mayChangeData } = describeEntries(chunk);
    this.hasChanges ||= mayChangeData || revision === undefined || revision !== this.#revision;
    this.#chunks.push(chunk.bytes);
    this.#bytes += chunk.bytes.length;
    this.#revision = revision ?? this.#revision;
    this.#wallMs = wallMs ?? this.#wallMs;
    this.#commandDigest = digestInChunk(chunk) ?? this.#commandDigest;
    this.lastIndex = lastIndex;
  }

  /** Starts the next segment, once this one is stored. */
  advance(): void {
    this.#chunks = [];
    this.#bytes = 0;
    this.afterIndex = this.lastIndex;
    this.hasChanges = false;
  }
}
