import {
  ATTEMPTS_MAX,
  STEP_DEPTH_MAX,
  STEP_NAME_LENGTH_MAX,
} from '../../../core/machine/features/queue/queue-limits.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { refuseUnknownOptions } from '../../calls/option-names.ts';
import type { Transaction } from '../../txn/transact.ts';

/** Options of a durable step. */
export interface StepOptions<Result> {
  /** Compensates the step if the job gives up or is cancelled. The writes of `tx` commit exactly once. */
  readonly undo?: (result: Result, tx: Transaction) => unknown;
  /**
   * Number of attempts for this step, which do not count as attempts of the job. The handler sees only the last error, and
   * the job is dead-lettered if it does not catch that. By default, the handler sees the first error.
   */
  readonly attempts?: number;
  /** With `attempts`: returns the delay before the step's next attempt, or undefined for none. The worker's by default. */
  readonly retryMs?: (attempt: number, error: unknown) => number | undefined;
  /** Time after which an attempt of the step fails with TIMEOUT, and its `signal` is aborted. */
  readonly timeoutMs?: number;
}

/** One attempt at a step. */
export interface StepAttempt {
  /** Attempt number of the step, starting at 1. */
  readonly attempt: number;
  /** Aborted when the step has timed out, or `run.signal` is aborted. */
  readonly signal: AbortSignal;
}

/** A call of `run.step`. */
export interface StepCall extends StepOptions<unknown> {
  readonly name: string;
  readonly action: (tx: Transaction, step: StepAttempt) => unknown;
}

/** Rejects a step or wait that a compensation starts. */
export const STEP_IN_UNDO: StoreError = new StoreError(
  'BAD_REQUEST',
  'an `undo` cannot start a step or a wait: call the service directly, since a failed `undo` is retried',
);

const KNOWN_OPTIONS = { undo: true, attempts: true, retryMs: true, timeoutMs: true } as const;

/** @throws StoreError BAD_REQUEST */
export function checkStepOptions(options: StepOptions<never>, parents: readonly string[]): void {
  refuseUnknownOptions(options, { call: 'step()', known: KNOWN_OPTIONS });
  const { attempts, retryMs, timeoutMs = 1 } = options;
  if (attempts !== undefined && !(Number.isInteger(attempts) && attempts >= 1 && attempts <= ATTEMPTS_MAX))
    throw badOption(`\`attempts\` from 1 to ${ATTEMPTS_MAX}, not ${attempts}`);
  if (retryMs !== undefined && (attempts === undefined || typeof retryMs !== 'function'))
    throw badOption('a function as `retryMs`, and `attempts` with it');
  if (typeof timeoutMs !== 'number' || !(timeoutMs > 0))
    throw badOption(`a positive \`timeoutMs\`, not ${timeoutMs}`);
  if (parents.length > STEP_DEPTH_MAX) throw misuse(`steps are nested at most ${STEP_DEPTH_MAX} deep`);
}

/** @throws StoreError BAD_REQUEST */
export function checkName(name: string, used: { has(name: string): boolean }): void {
  const quoted = JSON.stringify(name);
  if (typeof name !== 'string' || !/^[^\p{Cc}\p{Cs}]+$/u.test(name) || name.length > STEP_NAME_LENGTH_MAX)
    throw misuse(
      `the name of a step or signal is one line of 1 to ${STEP_NAME_LENGTH_MAX} characters, not ${quoted}`,
    );
  if (used.has(name)) throw misuse(`the name ${quoted} is used twice; in a loop, add the index to it`);
}

export function misuse(message: string): StoreError {
  return new StoreError('BAD_REQUEST', message, {
    advice: 'Give each step and signal its own name, and await all steps before and after a wait.',
  });
}

function badOption(needed: string): StoreError {
  return new StoreError('BAD_REQUEST', `step() needs ${needed}`);
}
