/** Durable steps: what a job has done so far, and the signals that it waits for. See job-steps.ts. */

/**
 * - `done`, `undone`: a step has completed, or has been compensated since.
 * - `waiting`, `signalled`, `timed-out`: the job waits for a signal, the signal has arrived, or the wait has expired.
 * - `gave-up`: the job is undoing its steps. The name is the reason.
 */
export type StepState = 'done' | 'undone' | 'waiting' | 'signalled' | 'timed-out' | 'gave-up';

/** One entry of a job's history. */
export interface JobStep {
  readonly name: string;
  readonly state: StepState;
  /** Wall-clock time at which the entry got its state, in ms since 1970. */
  readonly wallMs: number;
  /** Expected wall-clock time at which a wait expires, in ms since 1970. An outage of the cluster postpones it. */
  readonly untilWallMs?: number;
}

export interface StoredStep extends JobStep {
  /** Result of a step, or data of a signal. */
  readonly value?: Uint8Array;
  /** Whether the step must be undone if the job gives up. */
  readonly hasUndo?: boolean;
  /** Log time at which a wait expires. */
  readonly dueMs?: number;
}

interface OfStep {
  readonly queue: string;
  readonly id: number;
  readonly name: string;
}

/** Records a step, its compensation, or the decision to give up. It is refused if that has already been recorded. */
export interface RecordStep extends OfStep {
  readonly kind: 'step';
  readonly receipt: number;
  readonly state: 'done' | 'undone' | 'gave-up';
  readonly value?: Uint8Array;
  readonly hasUndo?: boolean;
}

/** Returns the outcome of a wait. If there is none yet, delays the message until the signal or the timeout. */
export interface WaitForSignal extends OfStep {
  readonly kind: 'wait';
  readonly receipt: number;
  /** Counted from the first command with this name. */
  readonly timeoutMs: number;
}

/** Stores a signal, and wakes the job if it waits for it. */
export interface SendSignal extends OfStep {
  readonly kind: 'signal';
  readonly value: Uint8Array;
}

export type StepCommand = RecordStep | WaitForSignal | SendSignal;

export type StepResult =
  /** Result of `wait`. If the state is `waiting`, the consumer no longer has the message. */
  | { readonly kind: 'waited'; readonly step: StoredStep }
  /** A signal is not accepted if the job has ended or given up, if its wait has expired, or if it has that signal already. */
  | { readonly kind: 'signalled'; readonly isAccepted: boolean }
  | { readonly kind: 'refused'; readonly reason: 'step-known' | 'steps-full' };
