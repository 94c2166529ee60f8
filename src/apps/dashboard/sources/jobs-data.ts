import type { JobFailureNote, MessageState } from '../../../core/machine/features/queue/queue-types.ts';
import type { RunOutcome } from '../../../core/machine/features/queue/run-types.ts';
import type { JobStep } from '../../../core/machine/features/queue/step-types.ts';
import type { WorkflowDetails } from '../../../core/machine/features/queue/workflow/workflow-types.ts';
import type { OrderSubscription } from '../../../core/machine/features/shop/subscription-types.ts';
import type { Health } from '../dashboard-update.ts';

export type RunState = MessageState | RunOutcome;

/** The states in the order in which runs are listed: failures, unfinished runs, and the other finished ones. */
export const RUN_STATES: readonly RunState[] = [
  'failed',
  'gave-up',
  'received',
  'delayed',
  'ready',
  'behind',
  'cancelled',
  'deleted',
  'completed',
];

export function isFailure(state: RunState): boolean {
  return state === 'failed' || state === 'gave-up';
}

/** The jobs of a queue that keep failing, and are still retried. */
export interface FailingJobs {
  readonly count: number;
  /** The error of the oldest. */
  readonly reason: string;
  /** Number of delayed or running jobs that were not checked. */
  readonly unread: number;
}

/** A queue, and the schedule of its jobs. */
export interface QueueRow {
  /** Name of the queue; unique among the rows. */
  readonly name: string;
  /** `warning` if jobs have failed or keep failing, or if a scheduled run was missed. */
  readonly health: Health;
  readonly counts: Readonly<Record<MessageState, number>>;
  readonly isPaused: boolean;
  /** How long the oldest job has been ready, in whole units such as `3 h`; empty if no job is ready. */
  readonly oldest: string;
  /** The schedule expression; empty if there is none. */
  readonly schedule: string;
  /** Time of the next scheduled run, in ms since 1970. `missedMs` is the time of the first run that no worker started. */
  readonly nextMs?: number;
  readonly missedMs?: number;
  /** Number of scheduled times in a row that got no run. */
  readonly skippedRuns?: number;
  readonly failing?: FailingJobs;
}

/** A job in its queue, or a finished one. */
export interface RunRow {
  readonly queue: string;
  readonly id: number;
  /** The ID that the sender has chosen; empty if there is none. */
  readonly customId: string;
  readonly health: Health;
  readonly state: RunState;
  readonly attempts: number;
  /** Time at which the job was sent, in ms since 1970. */
  readonly sentMs: number;
  /** The job's input, truncated for display. */
  readonly input: string;
  /** Host of the last worker that ran the job; empty if unknown, as are `progress` and the failure `reason`. */
  readonly host: string;
  readonly progress: string;
  readonly reason: string;
  /** The latest steps of a workflow; empty if there are none. */
  readonly steps: string;
  /** The signals that the run waits for. */
  readonly waitsFor: readonly string[];
  /** When its first wait or sleep ends, and when it is retried next, in ms since 1970. */
  readonly wakeMs: number | undefined;
  readonly nextAttemptMs: number | undefined;
  /** Number of its latest calls that are open children. */
  readonly children: number;
}

/** One page of the runs of a queue. */
export interface RunsPage {
  readonly runs: readonly RunRow[];
  /** Number of runs that were read, and whether those are all that have the selected states. */
  readonly searched: number;
  readonly isComplete: boolean;
  /** The `skip` parameter of the next page; 0 on the last one. */
  readonly next: number;
}

/** A step or wait of a run. */
export interface TimelineStep extends Omit<JobStep, 'state'> {
  readonly state: JobStep['state'] | 'cancelled';
  /** The result or the signal's data as JSON; empty if there is none, or the history has not retained it. */
  readonly result: string;
  readonly error?: { readonly message: string; readonly stack?: string };
}

/** A run with all its details. Times are in ms since 1970. */
export interface ShownRun extends RunRow {
  readonly endedMs: number | undefined;
  readonly result: string;
  readonly failure: JobFailureNote | undefined;
  /** Why the run was cancelled or has given up; empty if it has not, or if no reason is retained. */
  readonly stopReason: string;
  /** Names of the steps whose effects remain. */
  readonly notUndone: readonly string[];
  /** What only a run of `defineWorkflow` has. */
  readonly workflow: Omit<WorkflowDetails, 'notUndone'> | undefined;
  readonly timeline: readonly TimelineStep[];
}

/** Parts that the URL does not select are false, because JSON cannot carry `undefined`. */
export interface JobsData {
  /** The selected queue; empty if the page shows all queues. */
  readonly queue: string;
  /** The query string to which the data belongs. */
  readonly query: string;
  /** The selected queue alone, or else the first ones, with those that need attention first. */
  readonly queues: readonly QueueRow[];
  readonly total: number;
  /** The shop's subscriptions, if the viewer may read them. */
  readonly subscriptions: readonly OrderSubscription[];
  readonly page: RunsPage | false;
  /** The run in the `run` parameter, if it exists. */
  readonly run: ShownRun | false;
  /** The runs of `queues` that have the ID in the `find` parameter. */
  readonly found: readonly RunRow[] | false;
}
