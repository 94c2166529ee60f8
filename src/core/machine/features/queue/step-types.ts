/** Durable steps: what a job has done so far, and the signals that it waits for. See earlier/job-steps.ts. */

/**
 * - `done`, `undone`: a step has completed, or has been compensated since.
 * - `running`: a step or child of `defineWorkflow` has begun.
 * - `failed`: a step has thrown an error, which a replay throws again. `retrying`: a replay runs the step again instead.
 * - `waiting`, `signalled`, `timed-out`: the job waits for a signal, the signal has arrived, or the wait has expired.
 * - `gave-up`: the job is undoing its steps. The name is the reason.
 * - `input`: the defaults that a schema has generated for the job's input. Listings omit this entry.
 */
export type StepState =
  | 'running'
  | 'done'
  | 'undone'
  | 'failed'
  | 'retrying'
  | 'waiting'
  | 'signalled'
  | 'timed-out'
  | 'gave-up'
  | 'input';

/** One entry of a job's history. */
export interface JobStep {
  readonly name: string;
  readonly state: StepState;
  /** Wall-clock time at which the entry got its state, in ms since 1970. */
  readonly wallMs: number;
  /** Expected wall-clock time at which a wait expires, or of a step's next attempt, in ms since 1970. */
  readonly untilWallMs?: number;
  /** Wall-clock time at which the wait or the step's last attempt began, in ms since 1970. */
  readonly startedWallMs?: number;
  /** Wall-clock time at which a step of `defineWorkflow` completed, once its undo has begun. In ms since 1970. */
  readonly doneWallMs?: number;
  /** Number of the step's attempts; absent if its first one has succeeded. */
  readonly attempts?: number;
  /** Whether the step must be undone if the job gives up. */
  readonly hasUndo?: boolean;
  /** Set if a failed step's action has timed out, or its writes or its result were refused. Nothing undoes it. */
  readonly hasActed?: boolean;
  /** Names of the steps around a nested step, outermost first. */
  readonly parents?: readonly string[];
  /** Set if a failed step of `defineWorkflow` may have had an effect. */
  readonly inDoubt?: boolean;
  /** The signals that end an open wait of `defineWorkflow`; none for a sleep. */
  readonly signals?: readonly string[];
  /** The run of a child. */
  readonly child?: { readonly queue: string; readonly id: number };
  /** The step's last error, if it has not succeeded since. */
  readonly error?: { readonly message: string; readonly stack?: string };
}

export interface StoredStep extends JobStep {
  /** Result or error of a step, or data of a signal. */
  readonly value?: Uint8Array;
  /** Log time at which a wait expires. */
  readonly dueMs?: number;
}

/** Identifies a job by its `id`, or by the `customId` that its sender has chosen. */
export interface JobAddress {
  readonly queue: string;
  readonly id?: number;
  readonly customId?: string;
}

interface OfStep {
  readonly queue: string;
  readonly id: number;
  readonly name: string;
}

/**
 * Records a step's outcome, its compensation, or the decision to give up. It is refused if that has already been recorded.
 * `retrying` without a value withdraws a recorded failure.
 */
export interface RecordStep
  extends OfStep, Pick<StoredStep, 'value' | 'hasUndo' | 'hasActed' | 'attempts' | 'parents'> {
  readonly kind: 'step';
  readonly receipt: number;
  readonly state: 'done' | 'undone' | 'failed' | 'retrying' | 'gave-up' | 'input';
  /** Duration of the step's action. */
  readonly tookMs?: number;
}

/** Returns the outcome of a wait. If there is none yet, delays the message until the signal or the timeout. */
export interface WaitForSignal extends OfStep {
  readonly kind: 'wait';
  readonly receipt: number;
  /** Counted from the first command with this name. */
  readonly timeoutMs: number;
  /** Whether the wait also expires by the wall clock, so that an outage does not extend it. */
  readonly isDate?: boolean;
}

/** Stores a signal, and wakes the job if it waits for it. */
export interface SendSignal extends JobAddress {
  readonly kind: 'signal';
  readonly name: string;
  readonly value: Uint8Array;
}

export type StepCommand = RecordStep | WaitForSignal | SendSignal;

export type StepResult =
  /** Result of `wait`. If the state is `waiting`, the consumer no longer has the message. */
  | { readonly kind: 'waited'; readonly step: StoredStep }
  /** A signal is not accepted if the job has ended or given up, if its wait has expired, or if it has that signal already. */
  | { readonly kind: 'signalled'; readonly isAccepted: boolean }
  /** Result of `cancel`, which is not accepted if the job is already ending. Also that of a step of a cancelled job. */
  | { readonly kind: 'cancelled'; readonly isAccepted: boolean }
  /** `cancelled`: the job cannot be acknowledged, since it must undo its steps. */
  | {
      readonly kind: 'refused';
      readonly reason: 'step-known' | 'steps-full' | 'run-full' | 'cancelled' | 'id-with-unique';
    };
