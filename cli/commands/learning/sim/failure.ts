import { execFileSync } from 'node:child_process';
import {
  replayCommand,
  replayFlags,
  type RunOptions,
  type RunResult,
} from '../../../../src/testing/simulation/run.ts';
import { note } from '../../../output/output.ts';

/** Prints the failure of a simulation run, with the command and the Git commit that reproduce it. */
export function explainFailure(
  options: RunOptions,
  { failure }: Pick<RunResult, 'failure'>,
  test: string | undefined,
): void {
  if (failure === undefined) return;
  note(`A check failed after ${(failure.atMs / 1000).toFixed(3)} simulated seconds: ${failure.detail}`);
  if (failure.stack !== undefined) note(failure.stack);
  note(`Replay: ${replayOf(options, test)}`);
  const at = commit();
  if (at !== undefined) note(`Commit: ${at}`);
}

/**
 * Returns the command that replays a run.
 *
 * @param test - module with the user's custom simulation; undefined for Kvorum's built-in state machines
 */
export function replayOf(options: RunOptions, test: string | undefined): string {
  const command =
    test === undefined
      ? replayCommand(options)
      : `npx kvorum sim --test ${JSON.stringify(test)} ${replayFlags(options)}`;
  return options.canary === true ? `${command} --canary` : command;
}

/** Returns the commit of the working tree; undefined if Git cannot determine it. */
function commit(): string | undefined {
  try {
    return execFileSync('git', ['rev-parse', 'HEAD'], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim();
  } catch {
    return undefined;
  }
}
