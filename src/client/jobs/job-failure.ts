import { inspect } from 'node:util';
import { STACK_LENGTH_MAX } from '../../core/machine/features/queue/queue-limits.ts';
import { TTL_MAX_MS } from '../../core/machine/store/keys/kv-limits.ts';
import { backoffMs } from '../../lib/base/backoff-ms.ts';
import { performance, wallMs } from '../../lib/process/node-globals.ts';
import { toNote } from '../queue/queue-message.ts';

const RETRY_MIN_MS = 10_000;
const RETRY_MAX_MS = 3_600_000;
/** Share of a default delay that is random, so that jobs that failed together are not retried together. */
const JITTER = 0.25;
/** Maximum number of nested causes in a failure reason. */
const CAUSES_MAX = 4;
const CAUSED_BY = '\nCaused by: ';
/** Maximum number of characters of the message in a stack trace. */
const STACK_MESSAGE_LENGTH_MAX = 200;

/**
 * Retry backoff for jobs: returns the delay in ms until the next attempt; undefined if there is no further attempt.
 *
 * @param choose - custom backoff function. The default is `jitteredBackoffMs`.
 *   The default also applies if the custom function throws or returns an invalid delay
 */
export function retryAfterMs(
  attempt: number,
  error: unknown,
  choose: (attempt: number, error: unknown) => number | undefined = jitteredBackoffMs,
): number | undefined {
  try {
    const ms = choose(attempt, error);
    if (ms === undefined) return undefined;
    if (ms >= 0 && ms <= TTL_MAX_MS) return Math.round(ms);
  } catch {
    // Falls back to the default backoff, so that a faulty backoff function does not lose the job.
  }
  return jitteredBackoffMs(attempt);
}

/** Shortens the exponential backoff by a random share of up to a quarter. */
function jitteredBackoffMs(attempt: number): number {
  return Math.round(exactBackoffMs(attempt) * (1 - JITTER * Math.random()));
}

/** Exponential backoff without jitter: 10 s, tripling each time, up to an hour. */
export function exactBackoffMs(attempt: number): number {
  return backoffMs(attempt - 1, RETRY_MIN_MS, RETRY_MAX_MS, 3);
}

/**
 * Returns a short one-line reason why a job failed, with its causes, for the list of failed jobs. Handlers may throw
 * any value.
 */
export function reasonOf(error: unknown): string {
  try {
    let reason = describe(error) ?? `it threw ${inspectThrown(error)}`;
    let cause = causeOf(error);
    for (let depth = 0; depth < CAUSES_MAX && cause !== undefined; depth++, cause = causeOf(cause)) {
      const text = describe(cause) ?? inspectThrown(cause);
      if (!reason.includes(text)) reason += `; caused by ${text}`;
    }
    return toNote(reason);
  } catch {
    return 'it threw something that cannot be read';
  }
}

/** Returns an error's stack trace with those of its causes, within `STACK_LENGTH_MAX`; undefined if there is none. */
export function stackOf(error: unknown): string | undefined {
  try {
    const stacks: string[] = [];
    for (
      let depth = 0, each = error;
      depth <= CAUSES_MAX && each !== undefined;
      depth++, each = causeOf(each)
    ) {
      const { stack } = Object(each) as { readonly stack?: unknown };
      if (typeof stack === 'string') stacks.push(withShortMessage(stack));
    }
    const lengthMax = Math.floor(STACK_LENGTH_MAX / stacks.length) - CAUSED_BY.length;
    return stacks.map((stack) => stack.slice(0, lengthMax).toWellFormed()).join(CAUSED_BY) || undefined;
  } catch {
    return undefined;
  }
}

/** Shortens the message at the start of a stack trace, so that the frames fit. */
function withShortMessage(stack: string): string {
  const framesAt = stack.indexOf('\n    at ');
  return framesAt <= STACK_MESSAGE_LENGTH_MAX
    ? stack
    : `${stack.slice(0, STACK_MESSAGE_LENGTH_MAX)}…${stack.slice(framesAt)}`;
}

/** Returns the cause of an error. For an `AggregateError`, such as that of a refused connection, it is the first error. */
function causeOf(error: unknown): unknown {
  const { cause, errors } = Object(error) as { readonly cause?: unknown; readonly errors?: unknown };
  return cause ?? (Array.isArray(errors) ? errors[0] : undefined);
}

/** Describes an error; undefined for any other value. */
function describe(error: unknown): string | undefined {
  // Checks the fields instead of `instanceof Error`, which fails for errors from another realm.
  const { name, message } = Object(error) as { readonly name?: unknown; readonly message?: unknown };
  if (typeof name !== 'string' || typeof message !== 'string') return undefined;
  const isPlain = name === 'Error' || name === 'StoreError' || message === '';
  return isPlain ? message || name : `${name}: ${message}`;
}

function inspectThrown(thrown: unknown): string {
  return inspect(thrown instanceof Error ? thrown.message : thrown, { compact: true, breakLength: Infinity });
}

/** When this process last warned about each failure reason, oldest first. */
const WARNED = new Map<string, number>();
/** Within this many ms, a process warns once about each reason, and about at most `WARNED_MAX` reasons. */
const WARNING_INTERVAL_MS = 60_000;
const WARNED_MAX = 100;

/** Lets every failure cause a warning again, for test files that share a process. */
export function forgetFailures(): void {
  WARNED.clear();
}

/** A failed attempt at a job. */
export interface JobFailure {
  readonly job: string;
  readonly id: number;
  /** Name of the step that has failed, if one has. */
  readonly step?: string | undefined;
  readonly error: unknown;
  /** Finds out what happens to the job now, as a sentence. It may ask the cluster. */
  readonly describeNext: () => Promise<string>;
}

/** Emits a warning that says where, when and why a job has failed, unless it repeats a recent one. */
export async function warnOfFailure({ job, id, step, error, describeNext }: JobFailure): Promise<void> {
  const reason = reasonOf(error);
  const detail = stackOf(error);
  const nowMs = performance.now();
  for (const [key, timeMs] of WARNED) if (nowMs - timeMs >= WARNING_INTERVAL_MS) WARNED.delete(key);
  // Copies the string, since a substring would retain the whole original in memory.
  const key = Buffer.from(`${job} ${step} ${reason}`).toString();
  if (WARNED.has(key) || WARNED.size === WARNED_MAX) return;
  WARNED.set(key, nowMs);
  const where = `${step === undefined ? '' : ` in the step ${JSON.stringify(step)}`} at ${new Date(wallMs()).toISOString()}`;
  process.emitWarning(
    `job ${id} of ${JSON.stringify(job)} failed${where}: ${reason}. ${await describeNext()}`,
    {
      code: 'KVORUM_JOB_FAILED',
      ...(detail !== undefined && { detail }),
    },
  );
}
