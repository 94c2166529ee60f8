/** The operations on jobs and workflows. */

import { randomUUID } from 'node:crypto';
import { type TOptional, type TUnsafe, Type } from 'typebox';
import { toBinary } from '../../../client/bytes.ts';
import { ifAllowed } from '../../../client/if-allowed.ts';
import { retryAfterMs } from '../../../client/jobs/job-failure.ts';
import { resultKey } from '../../../client/jobs/job-result.ts';
import { JOB_VISIBILITY_TIMEOUT_MS } from '../../../client/jobs/job-run.ts';
import { expectKind } from '../../../client/machine-client.ts';
import { markGeneratedId } from '../../../client/queue/mark-generated-id.ts';
import { acknowledgementOf, toNote } from '../../../client/queue/queue-message.ts';
import { addressOf, type JobId } from '../../../client/queue/run-record.ts';
import { op } from '../../../client/txn/operations.ts';
import {
  CUSTOM_ID_LENGTH_MAX,
  PRIORITY_MAX,
  RESULT_TTL_MS,
} from '../../../core/machine/features/queue/queue-limits.ts';
import { QUEUES } from '../../../core/machine/features/queue/queue-requests.ts';
import type { QueueQueryResult } from '../../../core/machine/features/queue/queue-types.ts';
import { withoutUndefined } from '../../../lib/base/without-undefined.ts';
import { invalidBodyField } from '../../shared/input-validator.ts';
import { Problem } from '../../shared/problem.ts';
import { BYTES, optionalInteger, optionalText, payload, tagged } from '../field-schemas.ts';
import { isTime, TIME_RULE } from '../typed-body.ts';
import { type ApiOperation, type Attempt, operation } from './operation.ts';
import { readReceipt } from './receipts.ts';

export const FINISH: TOptional<TUnsafe<number>> = optionalInteger(
  `Visibility timeout in ms, after which another worker gets the job; ${JOB_VISIBILITY_TIMEOUT_MS} by default`,
  1,
);

const START = {
  input: Type.Optional(payload('Input')),
  id: Type.Optional(
    Type.String({
      maxLength: CUSTOM_ID_LENGTH_MAX,
      pattern: '\\D',
      description: 'an ID of your own, not of digits only',
    }),
  ),
  at: Type.Optional(
    Type.Unsafe<string | Date>(Type.Union([Type.String(), tagged('$date')], { description: TIME_RULE })),
  ),
  delayMs: optionalInteger('Minimum time in ms until the start', 0),
  group: Type.Optional(BYTES),
  priority: optionalInteger('Higher priorities start first', -PRIORITY_MAX, PRIORITY_MAX),
};
const DELIVERY = { job: Type.String(), receipt: Type.String() };
const ENDED: readonly string[] = ['completed', 'gave-up', 'cancelled', 'deleted'];

type Name = 'send' | 'extend' | 'complete' | 'fail' | 'start' | 'signal';

export const JOB_OPERATIONS: Readonly<Record<Name, ApiOperation>> = {
  send: operation({
    summary: 'Send a job',
    fields: {
      job: Type.String(),
      ...START,
      unique: Type.Optional(BYTES),
      replace: Type.Optional(Type.Boolean()),
    },
    result: { id: optionalText('Absent with `unique`') },
    locate: (path) => ['input', ...path],
    run({ tx, client, definitions }, { job, input = {}, at, ...options }) {
      // The cluster numbers a job at the commit, which is too late for the idempotency record.
      const { id = options.unique === undefined ? randomUUID() : undefined } = options;
      const definition = definitions.get('job', job);
      const send = client
        .job(definition)
        .op.send(input, { ...options, ...withoutUndefined({ id }), ...dueAt(at) });
      tx.do(id === options.id ? send : markGeneratedId(send, definition));
      return { id };
    },
  }),
  extend: operation({
    summary: 'Extend the visibility timeout of a received job',
    fields: {
      ...DELIVERY,
      finishMs: FINISH,
      progress: optionalText('Shown to operators, and passed to the next attempt'),
    },
    problems: ['job-gone'],
    run({ tx, definitions }, { job, receipt, finishMs = JOB_VISIBILITY_TIMEOUT_MS, progress }) {
      const { delivery } = readReceipt(definitions.get('job', job).name, receipt);
      tx.do(
        op.command(QUEUES, {
          kind: 'extend',
          ...delivery,
          finishMs,
          ...(progress !== undefined && { progress: toNote(progress) }),
        }),
      );
    },
  }),
  complete: operation({
    summary: 'Complete a received job',
    fields: { ...DELIVERY, result: Type.Optional(payload('NewResult')) },
    problems: ['job-gone'],
    locate: (path) => ['result', ...path],
    run({ tx, definitions }, { job, receipt, result }) {
      const { hasResult, output } = definitions.get('job', job);
      const { delivery, retainsResult } = readReceipt(job, receipt);
      if (!hasResult && result !== undefined && result !== null)
        throw invalidBodyField('/result', 'is not declared by the job');
      const text = hasResult ? output.write(result, { isWhole: true }) : undefined;
      if (text !== undefined) tx.put(resultKey(job, delivery.id), text, { ttlMs: RESULT_TTL_MS });
      tx.do(acknowledgementOf(delivery, retainsResult ? text : undefined));
    },
  }),
  fail: operation({
    summary: 'Fail an attempt at a received job',
    fields: {
      ...DELIVERY,
      reason: optionalText('Why it has failed'),
      delayMs: optionalInteger('Time in ms until the retry; exponential backoff by default', 0),
      isFinal: Type.Optional(Type.Boolean({ description: 'Whether to dead-letter the job' })),
    },
    problems: ['job-gone'],
    run({ tx, definitions }, { job, receipt, reason, delayMs, isFinal }) {
      const { delivery, attempt } = readReceipt(definitions.get('job', job).name, receipt);
      const next = {
        reason: reason && toNote(reason),
        delayMs: delayMs ?? retryAfterMs(attempt, reason),
        isFinal,
      };
      tx.do(op.command(QUEUES, { kind: 'give-back', ...delivery, ...withoutUndefined(next) }));
    },
  }),
  start: operation({
    summary: 'Start a run',
    fields: { workflow: Type.String(), ...START },
    result: { id: Type.String() },
    locate: (path) => ['input', ...path],
    run({ tx, client, definitions, started }, { workflow, input = {}, at, ...options }) {
      const { id = randomUUID() } = options;
      const definition = definitions.get('workflow', workflow);
      const start = client.workflow(definition).op.start(input, { ...options, id, ...dueAt(at) });
      tx.do(id === options.id ? start : markGeneratedId(start, { hasResult: true }));
      started.push({ workflow, id });
      return { id };
    },
  }),
  signal: operation({
    summary: 'Send a signal to a run',
    fields: {
      workflow: Type.String(),
      id: Type.String(),
      name: Type.String(),
      data: Type.Optional(payload('Data')),
    },
    problems: ['not-found', 'run-ended'],
    locate: (path) => ['data', ...path],
    async run(attempt, { workflow, id, name, data }) {
      const { tx, client, definitions, started } = attempt;
      const definition = definitions.get('workflow', workflow);
      tx.do(client.workflow(definition).op.signal(toJobId(id), name as never, data as never));
      if (started.some((run) => run.workflow === workflow && run.id === id)) return;
      // A run that ends after this read leaves the signal unread, as may happen to any accepted signal.
      const outcome = await ifAllowed(queryRun(attempt, 'outcome', workflow, id));
      // A signal needs only write permission, so its sender may not learn whether the run exists.
      if (outcome === undefined) return;
      const { state } = outcome;
      if (state === undefined) throw noRunProblem(id);
      if (ENDED.includes(state)) throw new Problem('run-ended', `the run's state is ${state}`);
    },
  }),
};

/** Reads a job or a run without waiting for it. */
export async function queryRun<Kind extends 'run' | 'outcome'>(
  { client, call }: Pick<Attempt, 'client' | 'call'>,
  kind: Kind,
  queue: string,
  id: string,
): Promise<ReturnType<typeof expectKind<QueueQueryResult, Kind>>> {
  const { result } = await client
    .machine(QUEUES)
    .query({ kind, ...addressOf(toBinary(queue), toJobId(id)) }, call);
  return expectKind(result as QueueQueryResult, kind);
}

export function noRunProblem(id: string): Problem {
  return new Problem('not-found', `there is no run ${JSON.stringify(id)}`);
}

/** A custom ID never consists of digits only. */
export function toJobId(id: string): JobId {
  return /^\d+$/.test(id) ? Number(id) : id;
}

function dueAt(at: string | Date | undefined): { readonly at?: Date } {
  if (typeof at === 'string' && !isTime(at)) throw invalidBodyField('/at', `must be ${TIME_RULE}`);
  return at === undefined ? {} : { at: new Date(at) };
}
