import type { Failure } from '../run.ts';
import { type Simulation, subjectOf } from '../simulation.ts';
import { replay } from './played-run.ts';
import { readRun } from './saved-run.ts';

export interface ReplayResult {
  /** The violated guarantee; undefined if all guarantees held. */
  readonly failure: Failure | undefined;
  /** Whether the replay was identical to the saved run. It can differ if the release or a state machine has changed. */
  readonly isSame: boolean;
}

/**
 * Replays a run saved from the page of `kvorum play`. At the end, all faults stop and every guarantee is checked.
 *
 * @param simulation - your custom state machines, for a run that was played with `--test`
 * @throws StoreError BAD_REQUEST if the text is not a saved run
 */
export function replayRun(text: string, simulation?: () => Simulation): ReplayResult {
  const saved = readRun(text);
  const run = replay(saved, simulation && (() => subjectOf(simulation())));
  const isSame = saved.trace === undefined || saved.trace === run.trace;
  return { failure: run.stage.failure ?? run.checkGuarantees(), isSame };
}
