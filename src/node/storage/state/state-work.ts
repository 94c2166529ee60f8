import type { Position } from '../../../core/raft/entry.ts';
import type { RecordChanges } from '../../../core/records/records.ts';
import type { StagedChange } from '../../../core/replica/shared/output.ts';
import type { Index } from '../../../lib/base/flavor.ts';

/** A call of `LevelState` that changes the disk. */
export type Work =
  | { readonly kind: 'write'; readonly changes: RecordChanges; readonly applied: Position }
  | { readonly kind: 'sync' }
  | { readonly kind: 'collect'; readonly freeBytes: number }
  | { readonly kind: 'stage'; readonly changes: readonly StagedChange[] }
  | { readonly kind: 'discard' }
  | { readonly kind: 'end-purge'; readonly generation: number; readonly index: Index }
  | { readonly kind: 'replace'; readonly applied: Position }
  | { readonly kind: 'purge'; readonly records: RecordChanges; readonly index: Index };

/** Work that waits for the earlier work. */
export interface Job {
  readonly work: Work;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}
