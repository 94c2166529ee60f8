/** Maximum size of a queue name or a group name, in bytes. */
export const QUEUE_NAME_BYTES_MAX = 1_024;
/** Maximum size of a message, in bytes. */
export const MESSAGE_BYTES_MAX: number = 1.5 * 1_024 * 1_024;
/** One command receives at most this many messages. */
export const RECEIVE_MAX = 1_000;
/**
 * Maximum total size in bytes of the messages that one command receives, since its result is cached for retries.
 * The first message is delivered even if it is larger.
 */
export const RECEIVE_BYTES_MAX: number = 1_024 * 1_024;
/** Default maximum number of delivery attempts for a message. */
export const ATTEMPTS_DEFAULT = 5;
/** Upper bound on the number of delivery attempts for a message. */
export const ATTEMPTS_MAX = 1_000_000;
/** One command requeues or purges at most this many messages. */
export const REQUEUE_MAX = 1_000;
/** Maximum number of queues or messages in one query result. */
export const QUEUE_LIST_MAX = 1_000;
/** Maximum number of waiting consumers that are woken individually. Any further ones are woken by every message. */
export const WAITERS_MAX = 10_000;
/** Timeout in ms for a woken consumer: if the message is not received by then, all waiting consumers are woken. */
export const WAKE_MS = 2_000;
/**
 * A scheduled message is due once the wall clock is this many ms past its time, even if log time lags behind after
 * an outage. The margin prevents early delivery under small clock skew.
 */
export const LATE_MS = 1_000;
/** Maximum number of characters in a failure reason, a progress text or a host name. */
export const NOTE_LENGTH_MAX = 1_000;
/** Maximum number of characters in a schedule expression. */
export const SCHEDULE_LENGTH_MAX = 200;
/** Number of recent run times retained for each schedule. They can be out of order if a clock was ahead or behind. */
export const SCHEDULE_TIMES_RETAINED = 10;
/** Size in bytes of the waiter number at the end of a wake event's key. */
export const WAITER_KEY_LENGTH = 7;
/** Priorities range from `-PRIORITY_MAX` to this value. */
export const PRIORITY_MAX = 1_000_000;
/**
 * A scheduled run that has reached this age at the next scheduled time gets one last attempt, so that it does not
 * block the schedule. It is the length of the shortest day.
 */
export const FAILING_RUN_MS_MAX: number = 23 * 3_600_000;
/** Number of scans for expired dead letters within one retention period. */
export const RETENTION_SCANS = 10;
/** Minimum interval in ms between those scans. */
export const RETENTION_INTERVAL_MIN_MS = 1_000;
/** Approximate stored size in bytes of a message, apart from its body, names and notes. */
export const MESSAGE_OVERHEAD_BYTES = 200;
/** Maximum number of steps and signals of one job. */
export const STEPS_MAX = 1_000;
/** Maximum total size in bytes of the step results and signals of one job. */
export const STEP_BYTES_MAX: number = 1_024 * 1_024;
/** Maximum number of characters in the name of a step or signal. */
export const STEP_NAME_LENGTH_MAX = 200;
/** Maximum number of steps around a nested step. */
export const STEP_DEPTH_MAX = 16;
/** Maximum number of characters of a stack trace that is stored with a failure. */
export const STACK_LENGTH_MAX = 2_000;
/** Maximum number of characters in an ID that a sender chooses. */
export const CUSTOM_ID_LENGTH_MAX = 200;
/** Default time for which a custom ID stays taken after its job has ended. */
export const CUSTOM_ID_TTL_MS: number = 7 * 86_400_000;
/** One command evicts, or examines for freeing, at most this many IDs. */
export const FREED_IDS_MAX = 2_000;
/** Default time for which the history retains a finished run. */
export const HISTORY_TTL_MS: number = 7 * 86_400_000;
/** Fraction of `stateBytesMax` that the history of all queues may fill. */
export const HISTORY_SHARE = 0.02;
/** Upper estimate of the bytes that the keys, indexes and timer of a finished run take, apart from the queue's name. */
export const RUN_OVERHEAD_BYTES = 300;
/** One command evicts at most this many runs from the history. */
export const EVICTED_RUNS_MAX = 1_000;

/** Number of times in a row that a job or a run may lose its worker before it is dead-lettered. */
export const WORKER_LOSSES_MAX = 3;
/** Time in ms for which the result of a job or a run is retained. */
export const RESULT_TTL_MS = 3_600_000;

/** Maximum number of calls of one run, and of its unread signals. */
export const RUN_CALLS_MAX = 20_000;
/** A run whose records exceed this many bytes takes no further calls or signals. */
export const RUN_BYTES_MAX: number = 32 * 1_024 * 1_024;
/** One command stores, begins or cancels at most this many calls of a run. */
export const TURN_CALLS_MAX = 1_000;
/** Maximum number of signals that one wait lists. */
export const WAIT_SIGNALS_MAX = 100;
/** A run is shown with its results and signal data up to this total size, in bytes. */
export const SHOWN_VALUE_BYTES_MAX: number = 4 * 1_024 * 1_024;
/** A list of messages shows this many of each run's latest calls. */
export const LISTED_CALLS_MAX = 100;
/** The format of a job's stored steps that consumers announce. A job with such steps is held back from other consumers. */
export const STEPS_VERSION = 14;
/** The `stepsVersion` of a strict run (see `RunIdentity.isStrict`), and of the workers that can replay one. */
export const STRICT_STEPS_VERSION = 23;
/** The `stepsVersion` of a run that begins now (see `RunIdentity.stepsVersion`), and of the workers that can replay one. */
export const LATEST_STEPS_VERSION = 24;
