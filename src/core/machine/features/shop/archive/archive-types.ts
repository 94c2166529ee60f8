/** Archive files, which hold the closed orders that were deleted from the store. */

/** A file of orders, as described by the process that wrote and verified it. */
export interface NewArchiveFile {
  /** Unique id that the writer chose: letters, digits and dashes. A repeated command with this id changes nothing. */
  readonly fileId: string;
  /** Name of the host that wrote the file. */
  readonly host: string;
  /** Absolute path of the file on that host. */
  readonly path: string;
  /** SHA-256 of the file, in hexadecimal. */
  readonly sha256: string;
}

/** The version of an order that an archive file holds. */
export interface OrderVersion {
  readonly orderId: number;
  /** The order's `modRevision`; 0 if it has none. */
  readonly modRevision: number;
}

/** An inclusive range of ids or times. */
export interface ArchivedRange {
  readonly first: number;
  readonly last: number;
}

/** An archive file that the cluster has recorded. */
export interface ArchiveFile extends NewArchiveFile {
  /** Sequence number of the file, starting at 1. */
  readonly sequence: number;
  /** Wall-clock time at which the orders were deleted from the store, in ms since 1970. */
  readonly archivedWallMs: number;
  /** Revision at which the orders were deleted from the store. */
  readonly revision: number;
  /** Number of orders in the file. */
  readonly count: number;
  /** Lowest and highest order id. Ranges of different files may overlap. */
  readonly orderIds: ArchivedRange;
  /** Lowest and highest id of the users who placed the orders. */
  readonly userIds: ArchivedRange;
  /** Earliest and latest creation time of the orders, in ms since 1970. */
  readonly createdWallMs: ArchivedRange;
  /** Time of the orders' last payment or refund, in ms since 1970; 0 for none. Absent in older records. */
  readonly movedWallMs?: number;
}

/** Totals of all archive files. */
export interface ArchiveTotals {
  readonly files: number;
  readonly orders: number;
  /** Number of the oldest files that are no longer listed, because the list is limited to 5,000 files. */
  readonly unlisted: number;
}

/** Selects the archive files whose ranges include an id. Such a file may hold the order, or orders of the user. */
export interface ArchiveFilter {
  readonly orderId?: number;
  readonly userId?: number;
}

/** One page of the recorded archive files, oldest first. */
export interface ArchivePage {
  readonly files: readonly ArchiveFile[];
  readonly more: boolean;
  readonly totals: ArchiveTotals;
}

/** Records an archive file and deletes its orders, atomically. */
export interface ArchiveCommand {
  readonly kind: 'archive-orders';
  readonly file: NewArchiveFile;
  readonly orders: readonly OrderVersion[];
}
