import { ifAllowed } from '../../../src/client/if-allowed.ts';
import { deletedRanges } from '../../../src/client/kv/read-range.ts';
import type { CliContext } from '../../connection/data-command.ts';
import type { Change } from '../../input/confirm.ts';
import { toJsonBytes, toWord } from '../../output/output.ts';
import { atOneRevision } from '../../shared/at-one-revision.ts';
import type { TextRange } from '../../shared/internal-keys.ts';

/** Something that a command would delete, for people and as data. */
export interface Deletion {
  readonly line: string;
  readonly change: Change;
}

/** Lists the keys that a deletion of this range removes. A range that the user may not read is only described. */
export async function findDeletions(cli: CliContext, whole: TextRange): Promise<readonly Deletion[]> {
  const lists: (readonly Deletion[])[] = [];
  for (const range of deletedRanges(whole)) {
    const unread = { line: `every key ${describeRange(range)}`, change: { range, action: 'delete' } };
    lists.push((await ifAllowed(deletionsIn(cli, range))) ?? [unread]);
  }
  return lists.flat();
}

export function keyDeletion(key: Uint8Array): Deletion {
  return { line: toWord(key), change: { key: toJsonBytes(key), action: 'delete' } };
}

function deletionsIn({ client, call }: CliContext, range: TextRange): Promise<readonly Deletion[]> {
  return atOneRevision(undefined, (at) =>
    Array.fromAsync(client.kv.scan(range, { ...call, ...at, keysOnly: true }), ({ keyBytes }) =>
      keyDeletion(keyBytes),
    ),
  );
}

export function describeRange(range: TextRange): string {
  if ('prefix' in range) return `with the prefix ${JSON.stringify(range.prefix)}`;
  return `from ${JSON.stringify(range.from)} ${range.to === undefined ? 'on' : `up to ${JSON.stringify(range.to)}`}`;
}
