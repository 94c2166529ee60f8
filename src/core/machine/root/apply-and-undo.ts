import { present } from '../../../lib/base/assert.ts';
import type { Revision, Term } from '../../../lib/base/flavor.ts';
import type { Random } from '../../../lib/base/random.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import { AppliedAt } from '../framework/applied-at.ts';
import type { BuiltInMachines } from '../framework/built-in-machine.ts';
import type { Command } from '../framework/command.ts';
import { readRootState, type RootState } from '../framework/root-records.ts';
import { MVCC, type MvccResult } from '../store/history/mvcc-requests.ts';
import { addGrowth, quotaViolation } from '../store/quota/key-growth.ts';
import type { RequestRefusal } from './batch/batch-requests.ts';
import { bodyForLog } from './body-for-log.ts';
import { failureMessage } from './run-machine.ts';
import type { DryRunOutcome } from './versions/machines-requests.ts';

/** What the leader would provide to the commands. */
export interface DryRunContext {
  readonly builtIn: BuiltInMachines;
  readonly random: Random;
  readonly term: Term;
  readonly wallMs: number;
}

/** Work on records (see `RecordTree.readWork` and `writeWork`) after which a dry run begins no further command. */
const DRY_RUN_WORK_MAX = 32_768;

/**
 * Applies parsed commands of built-in state machines in order, and leaves the records as they were. Returns the outcomes
 * of the first ones: at least one, if there is any.
 *
 * @param commands - a refusal stands for a command that the leader would not propose
 */
export function applyAndUndo(
  commands: readonly (Command | RequestRefusal)[],
  tree: RecordTree,
  context: DryRunContext,
): readonly DryRunOutcome[] {
  const workEnd = tree.readWork + tree.writeWork + DRY_RUN_WORK_MAX;
  const outcomes: DryRunOutcome[] = [];
  let state = readRootState(tree);
  for (const name of tree.names) tree.space(name).settle();
  tree.savepoint();
  for (const command of commands) {
    if ('code' in command) {
      outcomes.push({ kind: 'refused', code: command.code, message: command.message });
      continue;
    }
    const before = tree.writeWork;
    const outcome = applyCommand(command, context, tree, state);
    outcomes.push(outcome);
    if (outcome.kind === 'applied' && outcome.hasEffect)
      state = { ...state, index: outcome.index, revision: outcome.revision };
    // A refused command may have left changes, which only the rollback of all commands can undo.
    else if (tree.writeWork > before) break;
    if (tree.readWork + tree.writeWork >= workEnd) break;
  }
  tree.rollback();
  return outcomes;
}

/** Like `runCommand`, but within the caller's savepoint, and without a history of the events. */
function applyCommand(
  command: Command,
  { builtIn, random, term, wallMs }: DryRunContext,
  tree: RecordTree,
  state: RootState,
): DryRunOutcome {
  const machine = present(builtIn.get(command.machine), 'a dry run has only built-in commands');
  const at = new AppliedAt(tree, state, { timeMs: state.timeMs, wallMs }, { index: state.index + 1, term });
  const before = tree.writeWork;
  try {
    const {
      result,
      events,
      refused = false,
    } = machine.apply(tree.space(machine.name), bodyForLog(command, random), at);
    const excess = refused ? undefined : quotaViolation(at);
    if (excess !== undefined) return { kind: 'refused', code: 'NO_SPACE', message: excess };
    if (!refused) addGrowth(at);
    const ofEvents = refused || events.length === 0 ? state.revision : at.revision;
    const revision = (machine.name === MVCC ? importedRevision(result as MvccResult) : undefined) ?? ofEvents;
    return {
      kind: 'applied',
      result,
      revision,
      index: at.index,
      hasEffect: !refused && tree.writeWork > before,
    };
  } catch (error) {
    return { kind: 'refused', code: 'MACHINE_FAILED', message: `${machine.name}: ${failureMessage(error)}` };
  }
}

/** An import advances the store to the revision of its keys. */
function importedRevision(result: MvccResult): Revision | undefined {
  return result.kind === 'imported' ? result.revision : undefined;
}
