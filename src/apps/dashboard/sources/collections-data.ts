import type { DocumentKey, Shape } from '../../../core/machine/features/collection/collection-types.ts';
import type { NumberedDiff } from '../../../lib/diff/numbered-diff.ts';
import type { Health } from '../dashboard-update.ts';
import type { DocumentField, FieldValue } from '../document-field.ts';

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
  /** Paths of the indexed fields. */
  readonly on: readonly string[];
  readonly isReady: boolean;
  /** The state, with the progress of a backfill. */
  readonly state: string;
  /** The first violations, as sentences. */
  readonly violations: readonly string[];
}

export interface DocumentRow {
  /** The key as JSON; unique among the rows. */
  readonly key: string;
  /** The values of the page's `fields`, truncated for display; false for a missing one. */
  readonly cells: readonly (FieldValue | false)[];
}

/** One page of the documents of a collection. */
export interface DocumentsPage {
  /** The key field, the fields of the selected index, and then the others. */
  readonly fields: readonly string[];
  /** Number of fields that have no column. */
  readonly moreFields: number;
  readonly documents: readonly DocumentRow[];
  /** Number of documents in the selected range of the index. */
  readonly total: number;
  /** Number of those that the filter has read for this page. */
  readonly searched: number;
  /** Cursor of the next page; empty on the last one. */
  readonly next: string;
  /** An optional field without which documents of the range are missing from the index; otherwise empty. */
  readonly omitted: string;
  /** Why there is no page, such as an index that is not ready; otherwise empty. */
  readonly problem: string;
}

/** One change of a document. */
export interface DocumentRevision {
  readonly revision: number;
  /** What happened, such as `created`. */
  readonly text: string;
  /** Each line of the diff is a field. */
  readonly diff: NumberedDiff;
}

export interface ShownDocument {
  readonly key: DocumentKey;
  /** Identifies the content. It is empty, as are the fields, if the document does not exist. */
  readonly version: string;
  readonly fields: readonly DocumentField[];
  /** What the application's schemas allow. */
  readonly shape: Shape;
  /** Whether the schema has bounds or transformations, for which the server may refuse an edit. */
  readonly hasRules: boolean;
  /** Whether the application derives fields, which an edit would leave stale. */
  readonly derivesFields: boolean;
}

/** Parts that the URL does not select are false, because JSON cannot carry `undefined`. */
export interface CollectionsData {
  /** The selected collection; empty if the page shows all collections. */
  readonly collection: string;
  /** The query string to which the data belongs. */
  readonly query: string;
  /** The selected collection if it exists, or else the first ones, with unhealthy ones first. */
  readonly collections: readonly CollectionRow[];
  readonly total: number;
  readonly page: DocumentsPage | false;
  readonly document: ShownDocument | false;
  /** The document's latest changes, newest first, and why they are incomplete if they are. */
  readonly history: { readonly changes: readonly DocumentRevision[]; readonly problem: string } | false;
  /** The URL parameters that show the result of `find`. */
  readonly found: Readonly<Record<string, string>> | false;
}
