import type { Health } from '../dashboard-update.ts';

export interface CollectionRow {
  readonly name: string;
  /** `warning` if one of its indexes has that health. */
  readonly health: Health;
  /** Name of the key field. */
  readonly key: string;
  readonly documents: number;
  readonly bytes: number;
  readonly documentsMax?: number | undefined;
  readonly bytesMax?: number | undefined;
  readonly indexes: readonly IndexRow[];
}

export interface IndexRow {
  readonly name: string;
  /** `warning` if the index has failed, or documents violate it. */
  readonly health: Health;
  /** The fields and options, such as `unique on email`. */
  readonly definition: string;
  readonly isReady: boolean;
  /** The state, with the progress of a backfill. */
  readonly state: string;
  /** The first violations, as sentences. */
  readonly violations: readonly string[];
}

export interface DocumentRow {
  /** The key as JSON; unique among the rows. */
  readonly id: string;
  /** The values of the page's `fields`. Like the texts below, they are truncated for display. */
  readonly cells: readonly string[];
  /** The other fields, on one line. */
  readonly rest: string;
  /** The whole document as indented typed JSON. */
  readonly text: string;
}

/** One page of the documents of a collection. */
export interface DocumentsPage {
  /** The key field, and the fields of the selected index. */
  readonly fields: readonly string[];
  readonly documents: readonly DocumentRow[];
  /** Cursor of the next page; empty on the last one. */
  readonly next: string;
  /** Why there is no page, such as an index that is not ready; otherwise empty. */
  readonly problem: string;
}

export interface CollectionsData {
  /** The selected collection; empty if the page shows all collections. */
  readonly collection: string;
  /** The selected collection if it exists, or else all (up to `COLLECTIONS_SHOWN_MAX`), with unhealthy ones first. */
  readonly collections: readonly CollectionRow[];
  readonly total: number;
  /** False if no collection is selected, or it does not exist (JSON cannot carry `undefined`). */
  readonly page: DocumentsPage | false;
}
