import { applyAndUndo } from '../../machine/root/apply-and-undo.ts';
import type { DryRunQuery, DryRunResult } from '../../machine/root/versions/machines-requests.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import { checkCommand, CHECKS, type WriteContext } from './command-checks.ts';

/**
 * Executes a client's dry run: the commands pass the leader's checks and their state machines' own code, and are then
 * undone. `DryRuns` is unrelated: it keeps endless custom commands out of the log.
 */
export function executeDryRun(
  { commands }: DryRunQuery,
  context: WriteContext,
  tree: RecordTree,
  wallMs: number,
): DryRunResult {
  const checked = commands.map((each) => {
    const command = { ...each, session: undefined };
    // The command counts as internal, because the read path has already checked the permissions for the dry run's
    // query.
    return checkCommand(
      CHECKS.dryRun,
      { kind: 'command', caller: 0, command, by: 'internal' },
      context,
      tree,
    );
  });
  const { root, random, raft } = context;
  return {
    outcomes: applyAndUndo(checked, tree, { builtIn: root.builtIn, random, term: raft.term, wallMs }),
  };
}
