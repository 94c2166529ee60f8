import { type Clock, SYSTEM_CLOCK } from './clock.ts';

/** An operation may start this much early, in ms, because timers are no more precise than that. */
const EARLY_MS = 0.5;

export interface Rate {
  readonly perSecond: number;
  /** Whether the load stops before the operation with this sequence number. */
  readonly isFinished: (sequence: number) => boolean;
}

/**
 * Calls `start` at a fixed rate, with the operation's sequence number and the time at which it was due. A client that
 * has fallen behind starts all due operations, and then handles responses before it starts more.
 */
export async function startAtRate(
  start: (sequence: number, dueMs: number) => void,
  { perSecond, isFinished }: Rate,
  clock: Clock = SYSTEM_CLOCK,
): Promise<void> {
  const startMs = clock.nowMs();
  const dueMs = (sequence: number): number => startMs + (sequence * 1000) / perSecond;
  let sequence = 0;
  while (!isFinished(sequence)) {
    const untilMs = clock.nowMs() + EARLY_MS;
    do start(sequence, dueMs(sequence));
    while (dueMs(++sequence) <= untilMs && !isFinished(sequence));
    await clock.sleep(Math.max(0, dueMs(sequence) - clock.nowMs()));
  }
}
