/** How a feature sends jobs without importing the queues. A node connects both when it creates its state machines. */

import type { RecordSpace } from '../../records/record-space.ts';
import type { At, MachineEvent } from './machine.ts';

/** A job that a state machine sends. Its queue and its group are binary strings. */
export interface NewJob {
  readonly queue: string;
  readonly body: Uint8Array;
  readonly group: string;
  readonly attempts: number;
  readonly history?: 'summary' | 'full';
}

export interface JobQueues {
  /** Adds a job as part of the current command, whatever the budgets. Returns the queue's events, which name their machine. */
  enqueue(job: NewJob, at: At): readonly MachineEvent[];
  /** Whether a queue has fewer unfinished jobs than this, and is within a budget of its own. All replicas agree on that. */
  hasRoom(queue: string, jobsMax: number, at: At): boolean;
  /**
   * Whether a client's job for this queue would be refused for lack of budget.
   *
   * @param records - those of `JOB_QUEUES`
   */
  isOverBudget(records: RecordSpace, queue: string, stateBytesMax: number): boolean;
}
