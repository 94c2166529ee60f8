import { CLOCK } from '../../../core/machine/framework/command.ts';
import { bodyForLog } from '../../../core/machine/root/body-for-log.ts';
import type { Root } from '../../../core/machine/root/root.ts';
import { sessions } from '../../../core/machine/store/sessions/sessions.ts';
import { RecordTree } from '../../../core/records/record-tree.ts';
import type { Random } from '../../../lib/base/random.ts';
import type { CommittedHistory, ReferenceEntry } from '../monitors/reference.ts';
import { claim } from '../violation.ts';

const NAME = 'a restored log gives new sessions';

/**
 * Checks that session ids are not reused after all nodes are restored from a backup of the first half of the log.
 * New clients then open sessions at the same log indexes as the lost sessions. If an id were reused, an old client
 * would receive the replies to another client's commands.
 *
 * @param random - source of the ids that the restored cluster generates
 * @throws Violation
 */
export function checkRestoredLog(
  root: Root,
  random: Random,
  { entries }: Pick<CommittedHistory, 'entries'>,
): void {
  const all = [...entries.values()].filter(({ logged }) => [CLOCK, sessions.name].includes(logged.machine));
  const half = Math.floor(all.length / 2);
  const tree = new RecordTree();
  for (const { index, logged } of all.slice(0, half)) root.apply(tree, logged, { index, term: 1 });
  if (half === 0) return;
  const opening = all.slice(half).filter(({ outcome }) => openedId(outcome) !== undefined);
  const lost = new Set(opening.map(({ outcome }) => openedId(outcome)));
  for (const { index, logged } of opening) {
    const { ttlMs } = logged.body as { readonly ttlMs: number };
    const command = { machine: sessions.name, session: undefined, body: { kind: 'open', ttlMs } };
    const body = bodyForLog(command, random);
    const id = openedId(root.apply(tree, { ...logged, body }, { index, term: 1 }));
    claim(!lost.has(id), NAME, () => `entry ${index} opens session ${id}, which a client has already`);
  }
}

/** Id of the session that an entry opened. Undefined if it opened none. */
function openedId(outcome: ReferenceEntry['outcome']): number | undefined {
  if (outcome.kind !== 'applied') return undefined;
  const result = outcome.result as { readonly kind: string; readonly id: number } | null;
  return result?.kind === 'opened' ? result.id : undefined;
}
