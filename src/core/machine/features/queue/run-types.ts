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
