/**
 * The budget of the HTTP API's idempotency records. Lists of that API hide the records, so the explanation of a full
 * store names them.
 */

import { sizeText } from '../../../lib/text/size.ts';
import type { Command } from '../../machine/framework/command.ts';
import { TXN, type Txn, type TxnOperation } from '../../machine/root/txn/txn-requests.ts';
import { idempotencyBytes } from '../../machine/store/keys/idempotency-bytes.ts';
import { expiringKeyBytes, IDEMPOTENCY_KEY_PREFIX } from '../../machine/store/keys/kv-limits.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import { prefixEnd } from '../../records/records.ts';

/** What an operator can do about a budget that is used up. */
export const IDEMPOTENCY_ADVICE =
  'Restart each node with a larger --limit idempotencyBytesMax=N. A shorter `npx kvorum api --idempotency-ttl` applies only to new records';

/**
 * Returns why the budget has no space for the new records of a command; undefined if it has. The HTTP API writes each
 * record in the transaction of its request.
 */
export function checkIdempotencyBudget(
  { machine, body }: Command,
  tree: RecordTree,
  budgetBytes: number,
): string | undefined {
  if (machine !== TXN) return undefined;
  const added = newRecordBytes(body as Txn, tree);
  if (added === 0 || idempotencyBytes(tree) + added <= budgetBytes) return undefined;
  return (
    `the idempotency records have used up their budget of ${sizeText(budgetBytes)}, so a new Idempotency-Key is ` +
    `refused until some expire. ${IDEMPOTENCY_ADVICE}`
  );
}

function newRecordBytes(operation: TxnOperation, tree: RecordTree): number {
  if (operation.kind === 'txn') {
    let bytes = 0;
    for (const each of operation.success) bytes += newRecordBytes(each, tree);
    for (const each of operation.failure) bytes += newRecordBytes(each, tree);
    return bytes;
  }
  if (operation.kind !== 'put' || !operation.key.startsWith(IDEMPOTENCY_KEY_PREFIX)) return 0;
  const { key, value } = operation;
  // A request whose record exists is a retry, which must get its replay.
  return tree.space('kv').get(key) === undefined ? expiringKeyBytes(key, value) : 0;
}

/** Counts the records, in a time that does not depend on their number. */
export function countIdempotencyRecords(tree: RecordTree): number {
  return tree.space('kv').count(IDEMPOTENCY_KEY_PREFIX, prefixEnd(IDEMPOTENCY_KEY_PREFIX));
}

/** Returns the sentence to append to such an explanation; empty if there are no records. */
export function describeIdempotencyRecords(count: number): string {
  return count > 0
    ? `. The store has ${count} idempotency records below ${IDEMPOTENCY_KEY_PREFIX}, whose time \`npx kvorum api --idempotency-ttl\` sets`
    : '';
}
