import { OperationError } from '../../../lib/base/operation-error.ts';

/** One error in a product list. */
export interface ListError {
  /** Line in the file, starting at 1. */
  readonly line: number;
  /** Says which value is invalid, and how to fix it. */
  readonly message: string;
  /** Set if the row was edited, but the shop has changed the same field since the export. */
  readonly isConflict?: true;
}

/** Creates the failure for a list that cannot be read at all. */
export function unreadableList(message: string, advice = ''): OperationError {
  return new OperationError('LIST_INVALID', message, advice);
}

/** Quotes a cell for a message, on one line and truncated. */
export function quote(cell: string): string {
  return JSON.stringify(cell.length <= QUOTED_LENGTH_MAX ? cell : `${cell.slice(0, QUOTED_LENGTH_MAX)}...`);
}

const QUOTED_LENGTH_MAX = 60;
