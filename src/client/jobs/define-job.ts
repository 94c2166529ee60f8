import { count, history, rate } from '../../core/machine/features/queue/queue-requests.ts';
import type { QueueRate } from '../../core/machine/features/queue/queue-types.ts';
import type { HistoryDetail } from '../../core/machine/features/queue/run-types.ts';
import { field, type FieldMap } from '../../core/machine/framework/field.ts';
import { TIMER_MS_MAX } from '../../lib/base/cap-timer-delays.ts';
import { markRelease } from '../../lib/base/check-release.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { readUntypedOptions } from '../../lib/base/read-options.ts';
import { requireArgument } from '../../lib/base/require-argument.ts';
import { tryOr } from '../../lib/base/try-or.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { makeSchedule, type Schedule, type ScheduleOptions } from '../../lib/calendar/schedule.ts';
import { warnIfChanged } from '../stored-values.ts';
import type { JobLimit } from './job-limit.ts';
import { type JobSchema, type JobValueOf, type Shape, shapeOf } from './job-shape.ts';

/** The definition of a kind of job, shared by producers and workers. */
export interface JobOptions<Input extends JobSchema, Result extends JobSchema> extends ScheduleOptions {
  /** Input of each job: `field` types with their limits, or a Standard Schema such as `z.object(…)`. None by default. */
  readonly fields?: Input;
  /** Fields or schema of the job's result, which is retained for an hour. If omitted, a completed job leaves no record. */
  readonly result?: Result;
  /** Rate limit: at most this many jobs start within any `perMs`, across all workers. Further jobs wait in the queue. */
  readonly rate?: QueueRate;
  /** Concurrency and rate limits for each value of an input field, such as a tenant. The values take turns. */
  readonly limit?: JobLimit;
  /** Number of attempts after which a job is dead-lettered; 30 by default, which takes about a day. */
  readonly attempts?: number;
  /**
   * What the history retains of a finished job: a `summary` of its ID, steps, times and outcome, or with `full` also its
   * input, results and error texts. By default, workflows leave a summary, and other jobs nothing.
   */
  readonly history?: HistoryDetail;
  /** Time after which `run.signal` is aborted and the attempt counts as failed; one hour by default. */
  readonly timeoutMs?: number;
}

/**
 * A kind of job created by `defineJob`, with typed input and result. `Sent` and `Returned` are their types before a
 * schema has applied its defaults and transformations.
 */
export interface DefinedJob<Input, Result, Sent = Input, Returned = Result> {
  readonly name: string;
  readonly schedule: Schedule | undefined;
  readonly rate: QueueRate | undefined;
  readonly limit: JobLimit | undefined;
  readonly attempts: number;
  readonly history?: HistoryDetail | undefined;
  readonly timeoutMs: number;
  /** Whether the definition declares a result. */
  readonly hasResult: boolean;
  /** @internal */
  readonly input: Shape<Input, Sent>;
  /** @internal */
  readonly output: Shape<Result, Returned>;
}

/** The result type of a job; `unknown` if its definition declares no result. */
export type ResultOf<
  Schema extends JobSchema,
  Side extends 'input' | 'output' = 'output',
> = string extends keyof Schema ? unknown : JobValueOf<Schema, Side>;

/** Default number of attempts, which spans about a day. */
export const JOB_ATTEMPTS_DEFAULT = 30;
const TIMEOUT_MS = 3_600_000;

/**
 * Defines a kind of job. Producers and workers import the same definition.
 *
 * ```ts
 * export const welcome = defineJob('welcome', { fields: { to: field.text({ max: 320 }) } });
 * ```
 *
 * @throws StoreError BAD_REQUEST if the schedule or a numeric option is invalid
 */
export function defineJob<
  const Input extends JobSchema = FieldMap,
  const Result extends JobSchema = FieldMap,
>(
  name: string,
  options: JobOptions<Input, Result> = {},
): DefinedJob<
  JobValueOf<Input, 'output'>,
  ResultOf<Result>,
  JobValueOf<Input, 'input'>,
  ResultOf<Result, 'input'>
> {
  if (!ArrayBuffer.isView(name))
    requireArgument(
      name,
      'a string',
      'the name of a job',
      "defineJob('welcome', { fields: { to: field.text() } })",
    );
  options = readUntypedOptions(arguments, { call: 'defineJob()', at: 1, known: KNOWN_OPTIONS });
  return makeDefinition(`the job ${JSON.stringify(name)}`, name, options) as ReturnType<
    typeof defineJob<Input, Result>
  >;
}

/**
 * Validates the options that jobs and workflows share.
 *
 * @param what - names the job or workflow in error messages
 */
export function makeDefinition(
  what: string,
  name: string,
  options: JobOptions<JobSchema, JobSchema>,
): DefinedJob<unknown, unknown> {
  const {
    fields,
    result,
    rate,
    attempts = JOB_ATTEMPTS_DEFAULT,
    timeoutMs = TIMEOUT_MS,
    cron,
    everyMs,
    timeZone,
  } = options;
  checkValues(what, { attempts, timeoutMs, rate, history: options.history });
  if (options.limit !== undefined) checkLimit(name, options.limit, fields);
  const isScheduled = cron !== undefined || everyMs !== undefined || timeZone !== undefined;
  const input = shapeOf(what, fields);
  if (isScheduled) checkEmpty(what, input);
  return markRelease({
    name,
    schedule: isScheduled ? makeSchedule({ cron, everyMs, timeZone }) : undefined,
    rate,
    limit: options.limit,
    attempts,
    history: options.history,
    timeoutMs,
    hasResult: result !== undefined,
    input,
    output: shapeOf(`the result of ${JSON.stringify(name)}`, result, warnIfChanged),
  });
}

const KNOWN_OPTIONS: Readonly<Record<keyof JobOptions<never, never>, true>> = {
  fields: true,
  result: true,
  rate: true,
  limit: true,
  attempts: true,
  history: true,
  timeoutMs: true,
  cron: true,
  timeZone: true,
  everyMs: true,
};

const VALUES = { attempts: count, timeoutMs: field.integer({ min: 1 }), rate, history };

/** Validates the options when the job is defined, rather than when the first job is sent. */
function checkValues(
  what: string,
  { timeoutMs, ...others }: Pick<DefinedJob<unknown, unknown>, keyof typeof VALUES>,
): void {
  // Caps the timeout, so that Infinity means the maximum. Rounds it, since 1.1 * 60_000 is not exactly an integer.
  const wholeMs = tryOr(() => Math.ceil(Math.min(timeoutMs, TIMER_MS_MAX)), NaN);
  shapeOf(what, VALUES).write({
    ...withoutUndefined(others),
    timeoutMs: wholeMs,
  });
}

const LIMIT = { by: field.text({ min: 1, max: 1_024 }), concurrency: field.optional(count), rate };

function checkLimit(name: string, limit: JobLimit, fields: object = {}): void {
  const what = `the limit of ${JSON.stringify(name)}`;
  shapeOf(what, LIMIT).write(limit);
  // The fields of a Standard Schema cannot be listed.
  if (!('~standard' in fields) && !Object.hasOwn(fields, limit.by))
    throw new StoreError(
      'BAD_REQUEST',
      `${what} is by ${JSON.stringify(limit.by)}, which is not one of its fields`,
    );
}

/** Checks that the job accepts empty input, since a schedule passes no input to its jobs. */
function checkEmpty(what: string, input: Shape<unknown>): void {
  try {
    input.read('{}');
  } catch (error) {
    const message = `${what} has a schedule, which provides no input`;
    throw new StoreError('BAD_REQUEST', message, { advice: 'Make its fields optional.', cause: error });
  }
}
