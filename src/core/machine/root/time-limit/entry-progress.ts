/**
 * A log entry is applied in steps: the `expire` of each state machine, in the order of their names, and then the command.
 * The time limit can interrupt a step. That step is undone, and a later attempt resumes with it.
 */

import type { Revision } from '../../../../lib/base/flavor.ts';
import type { RecordTree } from '../../../records/record-tree.ts';
import { readRootState, type RootState, writeRootState } from '../../framework/root-records.ts';
import { MACHINES } from '../versions/machines-requests.ts';
import { readActive } from '../versions/version-records.ts';
import type { MachineCall } from './time-limit.ts';

/** The last step of an entry. Each other step has the name of its state machine, so steps are ordered like strings. */
export const COMMAND_STEP = '~command';

const SUSPENDED = 'suspended/';
const NO_STEPS: readonly string[] = [];

/** How far one log entry has been applied. */
export class EntryProgress {
  /** The step that is running or was interrupted; empty before the first one. */
  step = '';
  /** Steps that the cluster has decided to skip. */
  skipped: readonly string[] = NO_STEPS;
  /** Whether completed steps may have changed the records, which then correspond to no log position. */
  hasChanged = false;
  /** For a point-in-time restore: no step, and no write of a batch, runs once the store has this revision. */
  revisionMax: Revision = Infinity;
  #state: RootState | undefined;

  /** Whether the cluster has decided to skip the command, because it exceeds the time limit. */
  get isCommandSkipped(): boolean {
    return this.skipped.includes(COMMAND_STEP);
  }

  /** Records that the entry reclaims space before its first step. Returns false if an earlier attempt has done so. */
  beginsReclaiming(): boolean {
    this.hasChanged = true;
    return this.step === '';
  }

  /** Like `begins`, for the `expire` of a machine. Skipping suspends it, since it would overrun again at the next entry. */
  beginsExpiry(tree: RecordTree, name: string, state: RootState): boolean {
    if (!this.begins(name, state)) return false;
    if (!this.skipped.includes(name)) return true;
    tree.space('root').put(SUSPENDED + name, activeVersion(tree, name));
    this.hasChanged = true;
    return false;
  }

  /** Records the start of a step. Returns false if an earlier attempt has completed the step, or at `revisionMax`. */
  begins(step: string, state: RootState): boolean {
    if (step < this.step || state.revision >= this.revisionMax) return false;
    this.step = step;
    this.#state = state;
    return true;
  }

  /** Undoes the interrupted step, and keeps the completed ones. */
  interrupted(tree: RecordTree): void {
    if (tree.hasSavepoint) tree.rollback();
    const { index, timeMs } = readRootState(tree);
    if (this.#state !== undefined) writeRootState(tree, { ...this.#state, index, timeMs });
  }
}

/** Returns the step of an entry that makes this call. */
export function stepOf({ machine, what }: MachineCall): string {
  return what === 'expire' || what === 'nextDeadlineMs' ? machine : COMMAND_STEP;
}

/** Whether a machine's `expire` was skipped. It is then not called until another version of the machine is active. */
export function isExpirySuspended(tree: RecordTree, name: string): boolean {
  const version = tree.space('root').settled.get<number>(SUSPENDED + name);
  return version !== undefined && version === activeVersion(tree, name);
}

function activeVersion(tree: RecordTree, name: string): number {
  return readActive(tree.space(MACHINES), name).version;
}
