import type { HardState, Position } from '../../../core/raft/entry.ts';
import type { DiskCapacity } from '../../../core/replica/shared/input.ts';
import type { StoreError } from '../../../lib/base/errors.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import type { LogDamage, LogPurge, PreallocatedFiles } from '../log-storage.ts';
import type { SegmentedLogOptions } from './segmented-log.ts';

/** Startup data of the log's worker thread. */
export interface LogWorkerData extends Pick<
  SegmentedLogOptions,
  'directory' | 'segmentBytes' | 'usedSegmentsMax' | 'create'
> {
  readonly frameBytesMax: number;
  /** Memory that the log's two threads share; see `WriteSender`. */
  readonly memory: SharedArrayBuffer;
}

/** How long it took to write one frame of the log. */
export interface LogWriteTimes {
  /** Milliseconds to hand the bytes to the operating system; 0 if one call both wrote and synced them. */
  readonly writeMs: number;
  /** Milliseconds to flush the written bytes to stable storage. */
  readonly syncMs: number;
}

/** Requests to the worker. */
export type LogRequest =
  | { readonly kind: 'open' }
  /**
   * A write that does not fit in the shared memory. `body` comes from `encodeRecords`, and its buffer is transferred.
   * `crc` is its checksum, if already known.
   */
  | {
      readonly kind: 'write';
      readonly id: number;
      readonly body: Uint8Array;
      readonly crc: number | undefined;
    }
  /** Sets which preallocated files to retain. This request does not wait for earlier requests. */
  | { readonly kind: 'keep'; readonly spares: PreallocatedFiles }
  | { readonly kind: 'purge'; readonly index: Index }
  | { readonly kind: 'close' };

/** Replies of the worker. */
export type LogReply =
  /** A batch of entries, encoded as records, in order. All batches precede `opened`; entries after a gap come last. */
  | { readonly kind: 'entries'; readonly body: Uint8Array<ArrayBuffer> }
  | {
      readonly kind: 'opened';
      readonly hardState: HardState;
      readonly base: Position;
      readonly damage: Omit<LogDamage, 'beyond'> | undefined;
    }
  /** Hands the buffers of large writes back for reuse. */
  | { readonly kind: 'returned'; readonly buffers: readonly ArrayBuffer[] }
  /** The free space has changed. */
  | { readonly kind: 'room'; readonly room: DiskCapacity }
  /** The log has failed, and writes nothing more. */
  | ({ readonly kind: 'failed' } & Pick<StoreError, 'code' | 'outcome' | 'message' | 'advice'>)
  /** The log has hit a violated invariant, and writes nothing more. */
  | { readonly kind: 'broken'; readonly message: string }
  | ({ readonly kind: 'purged' } & LogPurge)
  | { readonly kind: 'closed' };
