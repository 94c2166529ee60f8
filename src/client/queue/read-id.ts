import { wrongArgument } from '../../lib/base/require-argument.ts';

const DECIMAL = /^[1-9]\d{0,14}$/;

/**
 * Returns the number of a message, a job or a run. Its decimal text counts too, as from a URL: a sender's own ID is
 * never just digits, so that text has no other meaning.
 *
 * @throws StoreError BAD_REQUEST for any other value
 */
export function readId(id: unknown): number {
  if (isDecimal(id)) return Number(id);
  if (typeof id === 'number') return id;
  throw wrongArgument(id, 'a number', 'the id of a message', 'queue.get(17) or job.result(17)');
}

/** Like `readId`, for a method that also takes the ID that a sender has chosen. */
export function readJobId(id: unknown): number | string {
  return typeof id === 'string' && !isDecimal(id) ? id : readId(id);
}

function isDecimal(id: unknown): boolean {
  return typeof id === 'string' && DECIMAL.test(id);
}
