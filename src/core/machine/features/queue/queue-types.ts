/**
 * Commands, queries and results of the state machine `kvorum-queue`. Names of queues and groups are binary strings, one
 * character for each byte. Times are log time, except in fields whose name ends in `WallMs` or is `wallMs`.
 *
 * Delivery is at-least-once: a message stays in its queue until it is acknowledged. A plain message moves between the
 * values of `MessageState` as follows. message-states.ts has most of these transitions.
 *
 * | From       | By                                      | To                                                     |
 * |------------|-----------------------------------------|--------------------------------------------------------|
 * |            | `send`                                  | `ready`, `delayed`, or `behind` if its group is busy   |
 * | `behind`   | its predecessor's deletion or failure   | `ready` or `delayed`                                   |
 * | `delayed`  | its due time, or `promote`              | `ready`                                                |
 * | `ready`    | `receive`                               | `received`, with a new receipt                         |
 * | `received` | `acknowledge`                           | deleted                                                |
 * | `received` | `give-back`, or its visibility timeout  | `ready` or `delayed`; `failed` after the last attempt  |
 * | `failed`   | `return`                                | `ready` or `behind`, with all its attempts             |
 * | `failed`   | `purge`, or the end of `failedTtlMs`    | deleted                                                |
 *
 * A receipt acts as a fencing token. `acknowledge`, `give-back` and `extend` need the receipt of the latest delivery, and
 * are otherwise refused with `message-gone`. A receipt outlives its visibility timeout until the next delivery, so a slow
 * consumer can still acknowledge a message that no other consumer has received.
 *
 * A job is a message whose consumer may also record steps (step-types.ts), and which may leave a run in the history
 * (run-types.ts). A run of `defineWorkflow` is a message that advances by `turn` commands (workflow/workflow-types.ts).
 * The unions in this file include their commands and results.
 *
 * Commands are stored in the log, and results in the sessions, so a field keeps its name.
 */

import type {
  CancelRun,
  ForgetRun,
  FreedIds,
  FreeIds,
  GeneratedId,
  HistoryDetail,
  RunOutcome,
  RunQuery,
} from './run-types.ts';
import type { JobAddress, JobStep, StepCommand, StepResult, StoredStep } from './step-types.ts';
import type {
  RunRetry,
  RunStart,
  RunView,
  TurnCommand,
  TurnResult,
  WorkflowConsumer,
  WorkflowDetails,
  WorkflowQuery,
  WorkflowQueryResult,
} from './workflow/workflow-types.ts';

export interface QueueSend {
  readonly kind: 'send';
  readonly queue: string;
  readonly body: Uint8Array;
  /** Messages of one group are delivered one at a time, in the order in which they were sent. */
  readonly group?: string;
  /** Minimum delay before the message is delivered. */
  readonly delayMs?: number;
  /** The message is dead-lettered after this many attempts. */
  readonly attempts?: number;
  /**
   * Maximum number of lost consumers (expired visibility timeouts): at this count, the message is dead-lettered.
   * If set, a lost consumer does not count as an attempt. If omitted, each lost consumer counts as one attempt.
   */
  readonly losses?: number;
  /**
   * Deduplication key. If a message with this key waits for its first delivery, the command sends nothing and returns
   * that message's id.
   */
  readonly unique?: string;
  /** Whether this message replaces the waiting one with the same `unique`. It keeps only that one's id and group. */
  readonly replace?: boolean;
  /** Ready messages with a higher priority are delivered first; 0 by default. */
  readonly priority?: number;
  readonly keyLimit?: QueueKeyLimit;
  /** Wall-clock time for which the message is scheduled, in ms since 1970. */
  readonly dueWallMs?: number;
  /**
   * Schedule expression that produced `dueWallMs`. Each scheduled time creates one message, however many senders
   * submit that time. The first time submitted for a new schedule only registers the schedule and creates no message.
   */
  readonly schedule?: string;
  /** Whether the sender has just started. If so, its `schedule` replaces a stored schedule expression that differs. */
  readonly isJoining?: boolean;
  /** Whether the message need not wait for the scheduled runs. With `schedule`, that holds for all messages of the queue. */
  readonly overlap?: boolean;
  /** An ID chosen by the sender. While it is taken, the command sends nothing and returns the id of that job. */
  readonly customId?: string;
  readonly generatedId?: GeneratedId;
  /** What the history retains of the job. By default it retains a summary of workflows, and nothing of other jobs. */
  readonly history?: HistoryDetail;
  /** Makes the message a run of `defineWorkflow`. */
  readonly workflow?: RunStart;
  /** W3C trace context of the sender. Clients omit it for clusters that do not store it. */
  readonly traceparent?: string;
}

/** Receives messages. `finishMs` is the visibility timeout: messages not acknowledged within it are redelivered. */
export interface QueueReceive {
  readonly kind: 'receive';
  readonly queue: string;
  readonly max: number;
  readonly finishMs: number;
  /** If true and no message is delivered, the consumer is registered as a waiter, to be woken when a message is ready. */
  readonly waits?: boolean;
  /** Name of the consumer's host. Informational only. */
  readonly host?: string;
  /** Rate limit shared by all consumers: at most `max` messages are delivered within any `perMs`. */
  readonly rate?: QueueRate;
  /** The protocol version whose records of steps the consumer understands. See held-messages.ts. */
  readonly stepsVersion?: number;
  /** Set by the worker of a workflow. Only such a consumer gets runs. */
  readonly workflow?: WorkflowConsumer;
}

export interface QueueRate {
  readonly max: number;
  readonly perMs: number;
}

/** Limits for all messages of a queue that have this key. The limits of the key's latest message apply. */
export interface QueueKeyLimit {
  readonly key: string;
  /** Maximum number of messages in flight. */
  readonly concurrency?: number | undefined;
  readonly rate?: QueueRate | undefined;
}

/** Changes a queue's configuration. An omitted field stays as it is, and 0 restores the default. */
export interface QueueConfigure {
  readonly kind: 'configure';
  readonly queue: string;
  /** Budget for messages and results, in bytes. */
  readonly bytesMax?: number;
  /** Retention of dead letters. By default they are kept forever. */
  readonly failedTtlMs?: number;
  /** Retention of the runs that finish from now on. */
  readonly historyTtlMs?: number;
  /** Time for which the custom IDs of those runs stay taken. */
  readonly idTtlMs?: number;
}

/** Claims a dead letter that no hook has handled yet, for `finishMs`. The first such command enables the reports. */
export interface QueueReport {
  readonly kind: 'report';
  readonly queue: string;
  readonly finishMs: number;
  /** The previous claim, if the hook has succeeded. */
  readonly handled?: Omit<QueueReceipt, 'queue'>;
}

/** Messages with ids above `after` and up to `upTo`. */
export interface DeadLetterRange {
  readonly after: number;
  readonly upTo: number;
}

/** Identifies a message and its latest delivery to a consumer. */
export interface QueueReceipt {
  readonly queue: string;
  readonly id: number;
  /** Number that is unique to each delivery of a message. */
  readonly receipt: number;
}

export interface QueueNack extends QueueReceipt {
  readonly kind: 'give-back';
  readonly delayMs?: number;
  /** True if the message was never handed to the application, so this delivery does not count as an attempt. */
  readonly unseen?: boolean;
  /** Why processing failed. Informational only. */
  readonly reason?: string;
  /** Whether the message is dead-lettered immediately. */
  readonly isFinal?: boolean;
  readonly failure?: { readonly step?: string | undefined; readonly stack?: string | undefined };
}

/** When and where the last attempt at a job failed. */
export interface JobFailureNote {
  /** Wall-clock time in ms since 1970. */
  readonly wallMs: number;
  /** Name of the step whose action or compensation failed. */
  readonly step?: string;
  readonly stack?: string;
  /** Expected wall-clock time of the next attempt, in ms since 1970. */
  readonly retryWallMs?: number;
}

export type QueueCommand =
  | QueueSend
  | QueueReceive
  | StepCommand
  | CancelRun
  | ForgetRun
  | FreeIds
  | TurnCommand
  /** Ends the backoff or delay of a job, or the backoff of a run's steps. */
  | ({ readonly kind: 'promote' } & JobAddress)
  /** Unregisters a waiting consumer. */
  | { readonly kind: 'leave'; readonly queue: string; readonly waiter: number }
  /** Deletes a message because it has been processed. `result` is for the history. */
  | ({ readonly kind: 'acknowledge'; readonly result?: Uint8Array } & QueueReceipt)
  /** Acknowledges several messages, skipping those that are gone or were redelivered to another consumer. */
  | {
      readonly kind: 'acknowledge-all';
      readonly queue: string;
      readonly receipts: readonly Omit<QueueReceipt, 'queue'>[];
    }
  /** Nacks a message, so that it is redelivered immediately or after a delay. */
  | QueueNack
  /** Extends the visibility timeout, counted from now. `progress` is visible to operators and to the next consumer. */
  | ({ readonly kind: 'extend'; readonly finishMs: number; readonly progress?: string } & QueueReceipt)
  /** Requeues one dead-lettered message, or all of them. `range` is the `rest` of the previous result. */
  | {
      readonly kind: 'return';
      readonly queue: string;
      readonly id?: number;
      readonly range?: DeadLetterRange;
      readonly retry?: RunRetry;
      /** Name of a signal. The run with this `id` discards its oldest unread one. */
      readonly dropSignal?: string;
    }
  /** Deletes dead-lettered messages, or instead those that `isPurgedAsWaiting`. `range` is the `rest` of the previous result. */
  | {
      readonly kind: 'purge';
      readonly queue: string;
      readonly waiting?: boolean;
      readonly range?: DeadLetterRange;
    }
  | QueueConfigure
  | QueueReport
  /** Deletes a message manually. */
  | { readonly kind: 'remove'; readonly queue: string; readonly id: number }
  /** Suspends delivery until `resume`, or for `forMs`. */
  | { readonly kind: 'pause'; readonly queue: string; readonly forMs?: number }
  | { readonly kind: 'resume'; readonly queue: string }
  /** Removes the schedule of a job that no process runs any more. */
  | { readonly kind: 'unschedule'; readonly queue: string };

/** Optional metadata of a message. Ordinary messages have none of these fields. */
export interface MessageNotes {
  readonly unique?: string;
  readonly dueWallMs?: number;
  readonly priority?: number;
  /** Key whose limits apply to the message. */
  readonly limitKey?: string;
  /**
   * Maximum number of lost consumers (expired visibility timeouts): when `lost` reaches this number, the message is
   * dead-lettered.
   */
  readonly losses?: number;
  readonly lost?: number;
  /** Host of the last consumer that received the message. */
  readonly host?: string;
  /** Progress reported by the last consumer. */
  readonly progress?: string;
  /** Whether the job has recorded a step, or has been sent a signal. */
  readonly hasSteps?: boolean;
  /** Why the last attempt failed. */
  readonly reason?: string;
  readonly failure?: JobFailureNote;
  /** The ID that the sender has chosen. */
  readonly customId?: string;
  /** @internal */
  readonly generatedId?: GeneratedId;
  readonly history?: HistoryDetail;
  /** Set once the job is cancelled. */
  readonly cancelReason?: string;
  /** The protocol version that a worker must understand to replay the job's steps. Absent if any worker can. */
  readonly stepsVersion?: number;
  /** Set for a run of `defineWorkflow`: the highest version of its definition that has advanced it, or 0. */
  readonly workflowVersion?: number;
  /** @internal Set for a child that was started at cluster version 17 or later. */
  readonly isChild?: boolean;
  /** Wall-clock time at which a suspended (`delayed`) run, or a job in `sleepUntil`, continues, in ms since 1970. */
  readonly wakeWallMs?: number;
  /** W3C trace context of the sender. */
  readonly traceparent?: string;
}

export interface ReceivedMessage extends Omit<ListedMessage, 'state' | 'attempts'> {
  readonly receipt: number;
  /** Delivery count; 1 for the first delivery. */
  readonly attempt: number;
  /**
   * Set if the message is a run.
   *
   * @internal
   */
  readonly run?: RunView;
}

export type QueueResult =
  | StepResult
  | TurnResult
  | FreedIds
  | { readonly kind: 'promoted'; readonly isAccepted: boolean }
  | { readonly kind: 'sent'; readonly id: number }
  | {
      readonly kind: 'received';
      readonly messages: readonly ReceivedMessage[];
      /** Set if the consumer got no messages and now waits. The number identifies the event that wakes it. */
      readonly waiter?: number;
      /** Set if runs were held back, because results use up the budget. */
      readonly waitsForSpace?: boolean;
      /** The cluster version, if the consumer has announced its `stepsVersion`. Unread, but part of stored results. */
      readonly clusterVersion?: number;
    }
  /**
   * The scheduled time produced no message. Without `wallMs`: another sender already submitted that time.
   * With `wallMs` (the leader's current wall-clock time): the scheduled time is still in the future.
   */
  | { readonly kind: 'skipped'; readonly wallMs?: number }
  | { readonly kind: 'done' }
  /** The message is gone, or was redelivered to another consumer. */
  | { readonly kind: 'refused'; readonly reason: 'message-gone' }
  /** `more` says whether dead-lettered messages remain. */
  | {
      readonly kind: 'returned';
      readonly count: number;
      readonly more: boolean;
      readonly rest?: DeadLetterRange;
      /** Why the run with the given id cannot be retried. */
      readonly refusal?: string;
    }
  | { readonly kind: 'purged'; readonly count: number; readonly rest?: DeadLetterRange }
  /** Without a claim, `retryMs` is the time until the first claim of another consumer expires, if there is one. */
  | {
      readonly kind: 'report';
      readonly claimed?: { readonly message: ListedMessage; readonly receipt: number };
      readonly retryMs?: number;
    };

/** A message is ready, delayed, in flight (`received`), behind another message of its group, or dead-lettered (`failed`). */
export type MessageState = 'ready' | 'delayed' | 'received' | 'behind' | 'failed';

export type QueueQuery =
  | RunQuery
  | WorkflowQuery
  /** Reads the steps of a job, with their results. */
  | { readonly kind: 'steps'; readonly queue: string; readonly id: number }
  /** Lists at most `limit` queues with names above `after`, or only `queue` if it is given. */
  | {
      readonly kind: 'queues';
      readonly queue?: string;
      readonly prefix?: string;
      readonly after: string;
      readonly limit: number;
    }
  /** Lists the messages of a queue with ids above `after`, at most `limit`. */
  | {
      readonly kind: 'messages';
      readonly queue: string;
      readonly state?: MessageState;
      readonly omitBodies?: boolean;
      readonly after: number;
      readonly limit: number;
    };

export interface QueueSummary {
  readonly queue: string;
  /** Number of messages in each state. */
  readonly counts: Readonly<Record<MessageState, number>>;
  /** Approximate size of the messages and results, in bytes. */
  readonly bytes?: number;
  /** The queue's own budget in bytes, if it has one. */
  readonly bytesMax?: number;
  /** Set while results use up the budget, so that no job or new run begins. */
  readonly waitsForSpace?: boolean;
  /** Retention of dead letters, if they expire. */
  readonly failedTtlMs?: number;
  /** Retention of finished runs, if it is not the default. */
  readonly historyTtlMs?: number;
  /** Time for which a custom ID stays taken after its job has ended, if it is not the default. */
  readonly idTtlMs?: number;
  readonly isPaused?: boolean;
  /** Wall-clock time at which a timed pause ends, in ms since 1970. */
  readonly pausedUntilWallMs?: number;
  /** Wall-clock time at which the oldest ready message was sent, in ms since 1970. */
  readonly oldestWallMs?: number;
  /** Schedule expression of the queue. `lastWallMs` is the last scheduled time that produced a message or was skipped. */
  readonly schedule?: string;
  readonly lastWallMs?: number;
  /** Number of scheduled times in a row that got no run, because an earlier one was still waiting; absent if none. */
  readonly skippedRuns?: number;
}

export interface ListedMessage extends MessageNotes {
  readonly id: number;
  readonly state: MessageState;
  readonly body: Uint8Array;
  /** Number of times that the message has been delivered. */
  readonly attempts: number;
  readonly group?: string;
  /** The exact bytes of `group`. */
  readonly groupBytes?: Uint8Array;
  /** The exact bytes of `unique`. */
  readonly uniqueBytes?: Uint8Array;
  /** The exact bytes of `limitKey`. */
  readonly limitKeyBytes?: Uint8Array;
  /** Wall-clock time at which the message was sent, in ms since 1970. */
  readonly sentWallMs: number;
  /** The steps and signals of a workflow, in the order in which they were first recorded. */
  readonly steps?: readonly JobStep[];
}

export type QueueQueryResult =
  | RunQueryResult
  | WorkflowQueryResult
  | { readonly kind: 'steps'; readonly steps: readonly StoredStep[] }
  | { readonly kind: 'queues'; readonly queues: readonly QueueSummary[]; readonly more: boolean }
  | { readonly kind: 'messages'; readonly messages: readonly ListedMessage[]; readonly more: boolean };

/** A job with its steps, in its queue or in the history. */
export interface StoredRun {
  readonly id: number;
  /** The ID that the sender has chosen, if any. */
  readonly customId?: string;
  readonly state: MessageState | RunOutcome;
  readonly attempts: number;
  /** Wall-clock time at which the job was sent, in ms since 1970. */
  readonly sentWallMs: number;
  /** Wall-clock time at which the run ended, in ms since 1970. */
  readonly endedWallMs?: number;
  readonly steps: readonly StoredStep[];
  readonly body?: Uint8Array;
  readonly result?: Uint8Array;
  readonly reason?: string;
  readonly failure?: JobFailureNote;
  /** Set for a run of `defineWorkflow`. */
  readonly workflow?: WorkflowDetails;
}

export type RunQueryResult =
  /** A custom ID can outlive the history of its run, so there may be an `id` without a `run`. A generated ID has its `outcome`. */
  | { readonly kind: 'run'; readonly id?: number; readonly run?: StoredRun; readonly outcome?: RunOutcome }
  | { readonly kind: 'history'; readonly runs: readonly StoredRun[]; readonly more: boolean };
