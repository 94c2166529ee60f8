/** Counts the parts of a transaction while it is built, so that one beyond a node's limits is refused at once. */

import { COLLECTIONS } from '../../core/machine/features/collection/collection-requests.ts';
import {
  TXN_DEPTH_MAX,
  TXN_DOCUMENT_PARTS_MAX,
  TXN_PARTS_MAX,
} from '../../core/machine/root/txn/txn-requests.ts';
import type { StoreError } from '../../lib/base/errors.ts';
import { badRequest } from '../../lib/base/read-fields.ts';

/** The size of a transaction, including those nested in it. */
export interface TxnSize {
  /** Number of comparisons and operations, apart from those on documents. */
  readonly parts: number;
  readonly documentParts: number;
  /** Number of levels of transactions; 0 for any other operation. */
  readonly depth: number;
}

export const EMPTY_SIZE: TxnSize = { parts: 0, documentParts: 0, depth: 1 };
const ONE_PART: TxnSize = { parts: 1, documentParts: 0, depth: 0 };
const ONE_DOCUMENT_PART: TxnSize = { parts: 0, documentParts: 1, depth: 0 };

/** Returns the size of an operation. */
export function sizeOf(request: object): TxnSize {
  return 'machine' in request && request.machine === COLLECTIONS ? ONE_DOCUMENT_PART : ONE_PART;
}

/** Returns the size that a transaction has as an operation of another. */
export function nestedSize({ parts, documentParts, depth }: TxnSize): TxnSize {
  return { parts: parts + 1, documentParts, depth };
}

/** @throws StoreError BAD_REQUEST */
export function addComparison(size: TxnSize): TxnSize {
  return addSizes(size, [ONE_PART]);
}

/** @throws StoreError BAD_REQUEST */
export function addSizes(size: TxnSize, added: readonly TxnSize[]): TxnSize {
  let { parts, documentParts, depth } = size;
  for (const each of added) {
    parts += each.parts;
    documentParts += each.documentParts;
    depth = Math.max(depth, each.depth + 1);
  }
  if (parts > TXN_PARTS_MAX)
    throw tooLarge(`a transaction has at most ${TXN_PARTS_MAX} comparisons and operations`);
  if (documentParts > TXN_DOCUMENT_PARTS_MAX)
    throw tooLarge(`a transaction has at most ${TXN_DOCUMENT_PARTS_MAX} reads and writes of documents`);
  if (depth > TXN_DEPTH_MAX)
    throw tooLarge(`more than ${TXN_DEPTH_MAX} transactions are nested in each other`);
  return { parts, documentParts, depth };
}

function tooLarge(message: string): StoreError {
  return badRequest(message, 'Split the transaction.');
}
