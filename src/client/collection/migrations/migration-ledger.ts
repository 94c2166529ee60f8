/**
 * The ledger of a collection's migrations is the collection `NAME.migrations`. It has a `LedgerEntry` under the name of
 * each migration, and a `RefusalEntry` under `name/number` for each document that the migration has yet to change.
 */

import { COLLECTION_NAME_LENGTH_MAX } from '../../../core/machine/features/collection/collection-limits.ts';
import { COLLECTIONS } from '../../../core/machine/features/collection/collection-requests.ts';
import type { DocumentKey } from '../../../core/machine/features/collection/collection-types.ts';
import { pickFields } from '../../../lib/base/read-fields.ts';
import { requireArgument } from '../../../lib/base/require-argument.ts';
import { CALL_OPTIONS } from '../../calls/option-rules.ts';
import { timeLeft } from '../../calls/time-left.ts';
import type { ClusterChannel } from '../../cluster-channel.ts';
import { ifAllowed } from '../../if-allowed.ts';
import type { WriteOptions } from '../../options.ts';
import { op } from '../../txn/operations.ts';
import type { Transaction } from '../../txn/transaction.ts';
import { commitOperation, Txn } from '../../txn/txn.ts';
import { sendCommand, sendQuery } from '../collection-channel.ts';
import type { DefinedCollection } from '../define-collection.ts';
import { DocumentShape } from '../definition/document-shape.ts';
import { ownValue } from '../plain-objects.ts';

export interface LedgerEntry {
  readonly kvorumMigration: string;
  /** Whether the migration has reached the end of the collection. */
  readonly isScanned: boolean;
  /** Until then, the cursor after the last document that it has changed or refused. */
  readonly cursor?: string | undefined;
  readonly changed: number;
  readonly refused: number;
  readonly updatedAt?: Date;
}

export interface RefusalEntry {
  readonly kvorumMigration: string;
  readonly key: DocumentKey;
}

/** This key field tells a ledger from an application's own collection of the same name. */
export const LEDGER_KEY = 'kvorumMigration';

/** Returns the definition of a collection's ledger; undefined if its name would be too long. */
export function ledgerOf(collection: string): DefinedCollection | undefined {
  requireArgument(collection, 'a string', 'the name of a collection', "collections.drop('tickets')");
  const name = `${collection}.migrations`;
  if (name.length > COLLECTION_NAME_LENGTH_MAX) return undefined;
  return { name, key: LEDGER_KEY, indexes: [], ttlMs: undefined, shape: new DocumentShape(name, 'any') };
}

/** Reads the entry of a migration, which is empty before its first step. */
export async function readEntry(
  tx: Transaction,
  ledger: DefinedCollection,
  name: string,
): Promise<LedgerEntry> {
  const entry = (await tx.collection(ledger).get(name)) as LedgerEntry | undefined;
  return entry ?? { [LEDGER_KEY]: name, isScanned: false, changed: 0, refused: 0 };
}

export function isComplete({ isScanned, refused }: LedgerEntry): boolean {
  return isScanned && refused === 0;
}

/** Drops a collection, atomically with its ledger if the user may read that. Returns whether the collection existed. */
export async function dropWithLedger(
  cluster: ClusterChannel,
  name: string,
  options: WriteOptions,
): Promise<boolean> {
  const call = timeLeft(options);
  const ledger = ledgerOf(name)?.name ?? name;
  const describe = { kind: 'describe', collection: ledger } as const;
  const found = await ifAllowed(sendQuery(cluster, describe, pickFields(call(), CALL_OPTIONS)));
  if (found?.status?.key !== LEDGER_KEY)
    return (await sendCommand<'done'>(cluster, { kind: 'drop', collection: name }, call())).existed;
  const drops = [name, ledger].map((collection) => op.command(COLLECTIONS, { kind: 'drop', collection }));
  const { results } = await commitOperation(cluster, new Txn(cluster).do(drops), call());
  return ownValue(results[0], 'existed') === true;
}
