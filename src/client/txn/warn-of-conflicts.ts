import type { DocumentsComparison } from '../../core/machine/features/collection/collection-types.ts';
import type { TxnComparison } from '../../core/machine/root/txn/txn-requests.ts';
import { warnOnce } from '../../lib/process/warn-once.ts';
import { binaryText } from '../bytes.ts';

/** Number of conflicts of one transaction or step that causes the warning. */
const CONFLICTS_MIN = 10;
const NAMES_MAX = 5;

/**
 * Warns of repeated conflicts, once for each set of collections.
 *
 * @param who - such as `a transaction`
 * @param reads - the comparisons of its last attempt
 */
export function warnOfConflicts(who: string, conflicts: number, reads: readonly TxnComparison[]): void {
  if (conflicts < CONFLICTS_MIN) return;
  // Sorting puts collections before keys, which may be many.
  const names = [...new Set(reads.map(describeRead))].toSorted();
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : '';
  const collections = new Set(reads.map((each) => (each as DocumentsComparison).collection));
  warnOnce(
    `${who} keeps conflicting, and has run ${conflicts} times. It reads ${names.slice(0, NAMES_MAX).join(', ')}${more}. ` +
      'Likely causes: a busy counter in what it reads, or its own write outside `tx`',
    { code: 'KVORUM_REPEATED_CONFLICTS', subject: [who, ...collections].join() },
  );
}

function describeRead(read: object): string {
  const { collection, key, from = '' } = read as Partial<Record<string, string>>;
  if (collection !== undefined) return `documents of ${JSON.stringify(collection)}`;
  return `${key === undefined ? 'the keys from' : 'the key'} ${JSON.stringify(binaryText(key ?? from))}`;
}
