import {
  documentPrefix,
  type DocumentRecord,
  readCollection,
} from '../../../../core/machine/features/collection/collection-records.ts';
import { COLLECTIONS } from '../../../../core/machine/features/collection/collection-requests.ts';
import type {
  CollectionResult,
  WriteDocument,
} from '../../../../core/machine/features/collection/collection-types.ts';
import { prefixEnd, type ReadRecords } from '../../../../core/records/records.ts';
import type { CallRecord } from '../../calls.ts';
import { machineRecords } from '../../machine-records.ts';
import type { Coverage } from '../../reports/coverage.ts';
import { claim } from '../../violation.ts';
import { ACCOUNTS, type Ticket } from '../../workloads/collection/tickets.ts';

const NAME = 'one of racing inserts wins';

/**
 * Checks, from the clients' responses and the final documents alone, that exactly one insert of each e-mail address
 * won: the acknowledged one is stored, no refused one is, and an insert loses only to one that is stored.
 *
 * @throws Violation
 */
export function checkRacingInserts(
  calls: readonly CallRecord[],
  tree: ReadRecords,
  coverage: Coverage,
): void {
  const winners = winnersIn(machineRecords(tree, COLLECTIONS));
  for (const { call, answer } of calls) {
    if (call.machine !== COLLECTIONS || answer.kind === 'unknown') continue;
    const { collection, document } = call.body as WriteDocument;
    if (collection !== ACCOUNTS) continue;
    const { id, email } = JSON.parse(document) as Ticket;
    const result = answer.kind === 'ok' ? (answer.result as CollectionResult) : undefined;
    const hasLost = result?.kind === 'refused';
    const winner = winners.get(email);
    claim(
      (winner === id) === (result?.kind === 'written') && (!hasLost || winner !== undefined),
      NAME,
      () => `the insert of ${document} gave ${JSON.stringify(answer)}, but the address belongs to ${winner}`,
    );
    if (result !== undefined) coverage.count(`racing insert ${hasLost ? 'lost' : 'won'}`);
  }
}

/** Returns the key of the account that has each address. */
function winnersIn(records: ReadRecords): ReadonlyMap<unknown, number> {
  const winners = new Map<unknown, number>();
  const accounts = readCollection(records, ACCOUNTS);
  if (accounts === undefined) return winners;
  const prefix = documentPrefix(accounts);
  for (const [, [, text]] of records.range<DocumentRecord>(prefix, prefixEnd(prefix))) {
    const { id, email } = JSON.parse(text) as Ticket;
    claim(!winners.has(email), NAME, () => `${text} has the address of ${winners.get(email)}`);
    winners.set(email, id);
  }
  return winners;
}
