/** Runs: jobs as operators see them, while they are in their queue and afterwards. See run-history.ts. */

import type { JobAddress } from './step-types.ts';

/** How a run has ended. `deleted` means that it was removed from its queue without compensation. */
export type RunOutcome = 'completed' | 'gave-up' | 'cancelled' | 'deleted';

/** What the history retains of a run: `summary` omits the input, results, signal data and error texts, and `full` has them. */
export type HistoryDetail = 'summary' | 'full';

/** Makes a job undo its steps and end. A job that is running first finishes its current step. */
export interface CancelRun extends JobAddress {
  readonly kind: 'cancel';
  readonly reason?: string;
  /** Whether a run of `defineWorkflow` is cancelled even after a pivot step. */
  readonly force?: boolean;
}

/** Deletes a finished run from the history, and frees its custom ID. */
export interface ForgetRun extends JobAddress {
  readonly kind: 'forget';
}

/** Frees the IDs of finished jobs that would expire within a time. `after` is the `last` of the previous result. */
export interface FreeIds {
  readonly kind: 'free-ids';
  readonly queue: string;
  readonly expiringWithinMs: number;
  readonly after?: string;
}

/** `last` is the last ID that was examined, if more may follow. */
export interface FreedIds {
  readonly kind: 'freed';
  readonly count: number;
  readonly last?: string;
}

/** Marks a custom ID as generated, and says whether its job stores a result. See custom-ids.ts. */
export type GeneratedId = 'with-result' | 'without-result';

export type RunQuery =
  | ({ readonly kind: 'run' } & JobAddress)
  /** Lists the finished runs with ids below `before`, highest id first. */
  | {
      readonly kind: 'history';
      readonly queue: string;
      readonly state?: RunOutcome;
      readonly before?: number;
      readonly limit: number;
    };
