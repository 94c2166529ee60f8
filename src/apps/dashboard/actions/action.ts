import type { DocumentKey } from '../../../core/machine/features/collection/collection-types.ts';
import type { DocumentField } from '../document-field.ts';

/**
 * An action on a queue: `return` retries all failed jobs, `run` starts a scheduled job now, `pause` lasts until `resume`.
 */
export type QueueVerb = 'return' | 'run' | 'pause' | 'resume';

/** A write of a document. It takes effect only if the document still has the `version` that the viewer has seen. */
export type DocumentAction = {
  readonly collection: string;
  readonly key: DocumentKey;
  readonly version: string;
} &
  /** Replaces or adds the top-level fields in `set`, and removes those in `unset`. */
  (
    | {
        readonly kind: 'edit-document';
        readonly set: readonly DocumentField[];
        readonly unset: readonly string[];
        /** Whether to save values that the collection's shape does not allow. */
        readonly force?: boolean;
      }
    | { readonly kind: 'delete-document' }
  );

/** An action on one job. The `data` of a signal is typed JSON. */
export type RunAction = { readonly queue: string; readonly id: number } & (
  | { readonly kind: 'retry-run' }
  | { readonly kind: 'retry-from'; readonly step: string; readonly force: boolean }
  | { readonly kind: 'promote-run' }
  | { readonly kind: 'signal-run'; readonly name: string; readonly data: string }
  | { readonly kind: 'cancel-run'; readonly reason: string; readonly force?: boolean }
);

/** An action that a viewer can perform from the dashboard. */
export type DashboardAction =
  /** Drains an instance: it finishes its requests and gets no new ones. `undo` puts it back into rotation. */
  | { readonly kind: 'drain'; readonly service: string; readonly id: string; readonly undo: boolean }
  /** Sets a key if it was last changed at `ifRevision` (compare-and-swap); 0 means that the key must not exist. */
  | {
      readonly kind: 'put';
      readonly key: string;
      readonly value: string;
      readonly ifRevision: number;
      /** Whether the key keeps its TTL or lease. */
      readonly keepTtl: boolean;
    }
  /** Deletes a key if it was last changed at `ifRevision`. A binary key is named `hex:` and its digits. */
  | { readonly kind: 'delete'; readonly key: string; readonly ifRevision: number }
  /** Restores a key, named as for `delete`, to `revision`, unless it has changed after `ifRevision`. */
  | { readonly kind: 'restore'; readonly key: string; readonly revision: number; readonly ifRevision: number }
  /** Rolls the gateway configuration back to `revision`, provided that `base` is still the live revision. */
  | {
      readonly kind: 'rollback';
      readonly revision: number;
      readonly base: number;
      readonly reason: string;
    }
  /** Silences the notifications of an alert. */
  | {
      readonly kind: 'silence';
      readonly name: string;
      readonly subject: string;
      readonly hours: number;
      readonly reason: string;
    }
  /** Resolves the alert about a service that has no instance left. */
  | { readonly kind: 'dismiss'; readonly service: string; readonly reason: string }
  | { readonly kind: 'queue'; readonly queue: string; readonly verb: QueueVerb }
  | DocumentAction
  | RunAction;
