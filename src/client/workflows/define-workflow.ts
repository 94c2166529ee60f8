import { randomUUID } from 'node:crypto';
import { STEP_NAME_LENGTH_MAX } from '../../core/machine/features/queue/queue-limits.ts';
import { workflowVersion } from '../../core/machine/features/queue/queue-requests.ts';
import type { QueueRate } from '../../core/machine/features/queue/queue-types.ts';
import type { HistoryDetail } from '../../core/machine/features/queue/run-types.ts';
import type { RunStart } from '../../core/machine/features/queue/workflow/workflow-types.ts';
import { field, type FieldMap } from '../../core/machine/framework/field.ts';
import { TTL_MAX_MS } from '../../core/machine/store/keys/kv-limits.ts';
import { markRelease } from '../../lib/base/check-release.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { readUntypedOptions } from '../../lib/base/read-options.ts';
import { requireArgument } from '../../lib/base/require-argument.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import type { ScheduleOptions } from '../../lib/calendar/schedule.ts';
import { fromTypedJson } from '../../lib/codec/typed-json.ts';
import { type DefinedJob, makeDefinition, type ResultOf } from '../jobs/define-job.ts';
import type { JobLimit } from '../jobs/job-limit.ts';
import { type JobSchema, type JobValueOf, serialize, type Shape, shapeOf } from '../jobs/job-shape.ts';
import { refuseIfChanged, warnIfChanged } from '../stored-values.ts';

/** The signals of a workflow by name: the fields or the schema of each one's data, or `true` if it has none. */
export type SignalSchemas = Readonly<Record<string, JobSchema | true>>;

/** The signals of a workflow that declares none. */
export type NoSignals = { readonly [Name in never]: true };

/** The definition of a workflow, shared by those who start it and by its workers. */
export interface WorkflowOptions<
  Input extends JobSchema,
  Result extends JobSchema,
  Signals extends SignalSchemas,
> extends ScheduleOptions {
  /** Input of each run: `field` types with their limits, or a Standard Schema such as `z.object(…)`. None by default. */
  readonly input?: Input;
  /** Fields or schema of a run's result, which is retained for an hour. By default, any value. */
  readonly result?: Result;
  /** The signals that a run may wait for. */
  readonly signals?: Signals;
  /** Raise it whenever the handler's calls change. Workers skip the runs that a higher version has advanced. 1 by default. */
  readonly version?: number;
  /**
   * Whether this `version` adds the fields of its schemas to the input, signals and children's results that lower versions have
   * recorded. Undos and retries of earlier steps then see them too.
   */
  readonly addFields?: boolean;
  /** Whether each scheduled time starts a run, even while earlier ones are open. */
  readonly overlap?: boolean;
  /** A run is cancelled this many ms after it was due to start. An outage of the cluster extends that. */
  readonly deadlineMs?: number;
  /** Rate limit: at most this many runs start or continue after a wait within any `perMs`, across all workers. */
  readonly rate?: QueueRate;
  /** Concurrency and rate limits for each value of an input field, such as a tenant. A run that waits takes no slot. */
  readonly limit?: JobLimit;
  /** What the history retains of a finished run: a `summary` by default, or with `full` also its input, results and errors. */
  readonly history?: HistoryDetail;
}

/** The types of a workflow. `sent`, `returned` and `sentSignals` are those before a schema has applied its defaults. */
export interface WorkflowTypes {
  readonly input: unknown;
  readonly sent: unknown;
  readonly result: unknown;
  readonly returned: unknown;
  readonly signals: object;
  readonly sentSignals: object;
}

/** The data of each signal, as its schema accepts it (`input`) or produces it (`output`). */
export type SignalsOf<Signals extends SignalSchemas, Side extends 'input' | 'output'> = {
  readonly [Name in keyof Signals]: Signals[Name] extends JobSchema ? JobValueOf<Signals[Name], Side> : true;
};

/** A workflow created by `defineWorkflow`. */
export interface DefinedWorkflow<Types extends WorkflowTypes = WorkflowTypes> {
  readonly name: string;
  readonly version: number;
  readonly deadlineMs: number | undefined;
  /** @internal */
  readonly addFields: boolean;
  /** @internal */
  readonly overlap: boolean;
  /** Carries the types; it does not exist at run time. */
  readonly types?: Types;
  /**
   * The part that workflows share with jobs.
   *
   * @internal
   */
  readonly job: DefinedJob<unknown, unknown>;
  /** @internal */
  readonly signals: ReadonlyMap<string, Shape<unknown>>;
}

const KNOWN_OPTIONS = {
  input: true,
  result: true,
  signals: true,
  version: true,
  addFields: true,
  overlap: true,
  deadlineMs: true,
  rate: true,
  limit: true,
  history: true,
  cron: true,
  timeZone: true,
  everyMs: true,
} as const;

const VALUES = {
  version: workflowVersion,
  addFields: field.boolean(),
  overlap: field.boolean(),
  deadlineMs: field.optional(field.integer({ min: 1, max: TTL_MAX_MS })),
};

/**
 * Defines a workflow: a function whose steps, waits and children survive crashes and deployments.
 *
 * ```ts
 * export const order = defineWorkflow('order', {
 *   input: z.object({ cents: z.number() }),
 *   signals: { packed: z.object({ address: z.string() }) },
 * });
 * ```
 *
 * @throws StoreError BAD_REQUEST if an option is invalid
 */
export function defineWorkflow<
  const Input extends JobSchema = FieldMap,
  const Result extends JobSchema = FieldMap,
  const Signals extends SignalSchemas = NoSignals,
>(
  name: string,
  options: WorkflowOptions<Input, Result, Signals> = {},
): DefinedWorkflow<{
  input: JobValueOf<Input, 'output'>;
  sent: JobValueOf<Input, 'input'>;
  result: ResultOf<Result>;
  returned: ResultOf<Result, 'input'>;
  signals: SignalsOf<Signals, 'output'>;
  sentSignals: SignalsOf<Signals, 'input'>;
}> {
  if (!ArrayBuffer.isView(name))
    requireArgument(
      name,
      'a string',
      'the name of a workflow',
      "defineWorkflow('order', { input: z.object({ … }) })",
    );
  options = readUntypedOptions(arguments, { call: 'defineWorkflow()', at: 1, known: KNOWN_OPTIONS });
  const {
    input: fields,
    signals = {},
    version = 1,
    deadlineMs: givenMs,
    addFields = false,
    overlap = false,
    ...shared
  } = options;
  const what = `the workflow ${JSON.stringify(name)}`;
  const deadlineMs = typeof givenMs === 'number' ? Math.ceil(givenMs) : givenMs;
  shapeOf(what, VALUES).write(withoutUndefined({ version, deadlineMs, addFields, overlap }));
  const job = makeDefinition(what, name, { ...shared, ...(fields && { fields }) });
  if (addFields && version === 1)
    throw new StoreError('BAD_REQUEST', `${what} has \`addFields\`, but no earlier version`, {
      advice: 'Raise its `version`.',
    });
  if (overlap && job.schedule === undefined)
    throw new StoreError('BAD_REQUEST', `${what} has \`overlap\`, but no schedule`, {
      advice: 'Add `cron` or `everyMs`.',
    });
  const output = job.hasResult ? job.output : anyValue(`the result of ${JSON.stringify(name)}`);
  const shapes = Object.entries<JobSchema | true>(signals ?? {}).map(
    ([signal, schema]) => [signal, signalShape(signal, schema)] as const,
  );
  return markRelease({
    name,
    version,
    deadlineMs,
    addFields,
    overlap,
    job: { ...job, output },
    signals: new Map(shapes),
  });
}

/** Returns the field that makes a message a run of this workflow. */
export function newRun({ deadlineMs }: DefinedWorkflow, seed: string = randomUUID()): RunStart {
  return deadlineMs === undefined ? { seed } : { seed, deadlineMs };
}

/** Returns why the name of a call or a signal is invalid; undefined if it is valid. */
export function findNameError(name: unknown): string | undefined {
  if (typeof name === 'string' && name.length <= STEP_NAME_LENGTH_MAX && /^[^\p{Cc}\p{Cs}]+$/u.test(name))
    return undefined;
  const given = typeof name === 'string' ? JSON.stringify(name) : typeof name;
  return `a name is one line of 1 to ${STEP_NAME_LENGTH_MAX} characters, not ${given}`;
}

function anyValue(what: string): Shape<unknown> {
  return { write: (value) => serialize(what, value, warnIfChanged), read: fromTypedJson };
}

/** Returns the codec of a signal's data. It rejects undefined, because a wait returns that after a timeout. */
function signalShape(name: string, schema: JobSchema | true): Shape<unknown> {
  const what = `the signal ${JSON.stringify(name)}`;
  const nameError = findNameError(name);
  if (nameError !== undefined) throw new StoreError('BAD_REQUEST', nameError);
  if (schema !== true && Object(schema) !== schema)
    throw new StoreError('BAD_REQUEST', `${what} needs fields, a schema, or \`true\` if it has no data`);
  const shape = schema === true ? undefined : shapeOf(what, schema);
  const read = (text: string): unknown => {
    const data = shape === undefined ? fromTypedJson(text) : shape.read(text);
    if (shape === undefined ? data === true : data !== undefined) return data;
    const problem = shape === undefined ? 'is declared without data' : 'needs data';
    throw new StoreError('BAD_REQUEST', `${what} ${problem}`, {
      advice: 'In `signals`, give a signal with data a schema, and one without data `true`.',
    });
  };
  const write = (data: unknown): string => {
    const text =
      shape === undefined
        ? serialize(what, data ?? true, refuseIfChanged)
        : shape.write(data, { isWhole: true });
    read(text);
    return text;
  };
  return { read, write, schema: shape?.schema };
}
