import { wrongArgument } from '../../lib/base/require-argument.ts';
import { warnOnce } from '../../lib/process/warn-once.ts';

const DECIMAL = /^[1-9]\d{0,14}$/;
/** No message has this id. */
const NO_ID = 0;

/**
 * Returns the number of a message, a job or a run. Its decimal text counts too, as from a URL: a sender's own ID is
 * never just digits, so that text has no other meaning.
 *
 * @param findsNothing - whether the method finds nothing for such a value, with a warning, because programs rely on that
 * @throws StoreError BAD_REQUEST for any other value
 */
export function readId(id: unknown, findsNothing = false): number {
  if (isDecimal(id)) return Number(id);
  const isNumber = typeof id === 'number';
  if (!isNumber && !findsNothing)
    throw wrongArgument(id, 'a number', 'the id of a message', 'queue.get(17) or job.result(17)');
  if (!isNumber || id < 1)
    warnOnce('a call finds no message unless the id is a positive integer', {
      code: 'KVORUM_UNKNOWN_OPTION',
    });
  return isNumber ? id : NO_ID;
}

/** Like `readId`, for a lookup. It finds nothing for `null`, `false`, and texts such as `''`, `'0'` or `'017'`. */
export function readLookupId(id: unknown): number {
  return readId(id, id === null || id === false || (typeof id === 'string' && Number.isInteger(Number(id))));
}

/** Like `readId`, for a method that also takes the ID that a sender has chosen. */
export function readJobId(id: unknown): number | string {
  return typeof id === 'string' && !isDecimal(id) ? id : readId(id, id === undefined);
}

function isDecimal(id: unknown): boolean {
  return typeof id === 'string' && DECIMAL.test(id);
}
