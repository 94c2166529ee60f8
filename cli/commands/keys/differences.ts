/** Prints differences between keys, and the result of writing them. */

import type { KeyDifference, Replacement } from '../../../src/client/mvcc/replace-keys.ts';
import { SECRET_MASK } from '../../../src/core/machine/store/secrets/secret-requests.ts';
import { diffValues, textOrSize } from '../../../src/lib/diff/diff-values.ts';
import { plural } from '../../../src/lib/text/plural.ts';
import type { DataFlags } from '../../connection/data-command.ts';
import type { ConfirmationPrompt } from '../../input/confirm.ts';
import { EXIT } from '../../output/exit-status.ts';
import { CommandFailure } from '../../output/failure.ts';
import { printDone, toJsonBytes, toWord } from '../../output/output.ts';
import { MASK, type Mask } from '../../shared/mask-secrets.ts';

/** A replacement that has succeeded. */
export type Replaced = Replacement & { readonly kind: 'replaced' };

/** Returns a heading and a line diff for each key. */
export function differenceLines(differences: readonly KeyDifference[], mask: Mask): readonly string[] {
  return differences.flatMap((difference) => {
    const { kind, keyBytes, before, after } = masked(difference, mask);
    const lines =
      before === MASK && after === MASK
        ? [`  ${SECRET_MASK}`]
        : diffValues(textOrSize(before), textOrSize(after));
    return [`${kind} ${toWord(keyBytes)}`, ...lines];
  });
}

function masked(difference: KeyDifference, mask: Mask): KeyDifference {
  const { keyBytes, before, after } = difference;
  return {
    ...difference,
    before: before && mask({ keyBytes, value: before }),
    after: after && mask({ keyBytes, value: after }),
  };
}

/** Converts a difference to its JSON output. */
export function differenceJson(difference: KeyDifference, mask: Mask): object {
  const { kind, keyBytes, before, after } = masked(difference, mask);
  return {
    kind,
    key: toJsonBytes(keyBytes),
    ...(before !== undefined && { before: toJsonBytes(before) }),
    ...(after !== undefined && { after: toJsonBytes(after) }),
  };
}

/** Asks whether differences may be written, if there are any. */
export function differencePrompt(
  differences: readonly KeyDifference[],
  mask: Mask,
): Required<ConfirmationPrompt> {
  return {
    question: differences.length === 0 ? undefined : `Change ${plural(differences.length, 'key')}?`,
    gone: differenceLines(differences, mask),
    changes: differences.map(({ kind, keyBytes }) => ({ key: toJsonBytes(keyBytes), action: kind })),
  };
}

/** @throws CommandFailure CONDITION_FALSE after a conflict */
export function requireReplaced(result: Replacement): Replaced {
  if (result.kind === 'replaced') return result;
  throw new CommandFailure(
    'CONDITION_FALSE',
    EXIT.notFoundOrFalse,
    `these keys were changed after revision ${result.since}; nothing was changed`,
    'See that change with `npx kvorum history diff`, and then run the command again.',
  );
}

/**
 * Reports how many keys were written, and at which revision.
 *
 * @param details - further fields for `--json`
 */
export function printReplaced(
  flags: DataFlags,
  { revision, differences: { length } }: Replaced,
  details?: object,
): void {
  const message =
    length === 0 ? 'nothing differs' : `${plural(length, 'key')} changed at revision ${revision}`;
  printDone(flags, { changed: length, revision, ...details }, message);
}
