import type { DocumentKey } from '../../../core/machine/features/collection/collection-types.ts';

/** One step of a live query. All changes of one transaction have the same revision. */
export type LiveChange<Document, Key = DocumentKey> =
  /** The document is in the initial result or has entered it (`enter`), or was written and stays in it (`change`). */
  | {
      readonly kind: 'enter' | 'change';
      readonly key: Key;
      readonly document: Document;
      readonly revision: number;
    }
  /** The document was deleted, has expired, no longer matches, or is now beyond the `limit`. */
  | { readonly kind: 'leave'; readonly key: Key; readonly document?: undefined; readonly revision: number }
  /** The initial result is complete. */
  | {
      readonly kind: 'ready';
      readonly key?: undefined;
      readonly document?: undefined;
      readonly revision: number;
    };

/** The initial result, which ends with `ready`, or the changes of one transaction. */
export interface LiveBatch<Document, Key = DocumentKey> {
  /** A live query with this as `afterRevision` continues after the batch. */
  readonly revision: number;
  readonly changes: readonly LiveChange<Document, Key>[];
  /** With a `limit`: the whole result after these changes, in order. */
  readonly documents?: readonly Document[];
}
