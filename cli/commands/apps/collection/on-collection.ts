import type { Command } from 'commander';
import type { CollectionStatus } from '../../../../src/core/machine/features/collection/collection-types.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { type CliContext, onCluster } from '../../../connection/data-command.ts';
import { printable } from '../../../output/printable.ts';

/** Like `onCluster`, but escapes control characters in errors, which quote the names of users' fields. */
export function onCollection<Typed extends readonly unknown[]>(
  command: Command,
  action: (cli: CliContext, ...typed: Typed) => Promise<void>,
): void {
  onCluster(command, (cli, ...typed: Typed) =>
    action(cli, ...typed).catch((cause: unknown) => {
      throw printableError(cause);
    }),
  );
}

/** Escapes the control characters in a `StoreError`. */
export function printableError(cause: unknown): unknown {
  if (!(cause instanceof StoreError)) return cause;
  const { code, message, advice, outcome } = cause;
  return new StoreError(code, printable(message), { cause, advice: printable(advice), outcome });
}

/** @throws StoreError COLLECTION_UNKNOWN */
export async function statusOf({ client, call }: CliContext, name: string): Promise<CollectionStatus> {
  const status = await client.collections.describe(name, call);
  if (status === undefined) throw noCollection(name);
  return status;
}

export function noCollection(name: string, advice?: string): StoreError {
  return new StoreError('COLLECTION_UNKNOWN', `there is no collection ${JSON.stringify(name)}`, { advice });
}

/** @param indexes - the names of those that exist */
export function noIndex(collection: string, index: string, indexes: readonly string[]): StoreError {
  const message = `${JSON.stringify(collection)} has no index ${JSON.stringify(index)}`;
  const advice = indexes.length === 0 ? 'It has no indexes.' : `Its indexes are ${indexes.join(', ')}.`;
  return new StoreError('INDEX_UNKNOWN', message, { advice });
}
