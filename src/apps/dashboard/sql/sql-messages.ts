/** What the SQL page sends to the server, and the lines of JSON that it receives. */

export interface SqlRequest {
  readonly statement: string;
}

/** A value of a result. */
export interface SqlCell {
  readonly text: string;
  readonly type: 'text' | 'number' | 'null' | 'other';
}

export interface SqlRows {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly SqlCell[])[];
  /** Whether the result has more rows than the page shows. */
  readonly isTruncated: boolean;
}

/** Any number of `progress` events, and then one of the others. */
export type SqlEvent =
  | { readonly kind: 'progress'; readonly documents: number; readonly total: number }
  | { readonly kind: 'failure'; readonly text: string }
  | ({ readonly kind: 'result'; readonly revision: number; readonly note: string } & SqlRows);
