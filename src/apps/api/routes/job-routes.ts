import { Type } from 'typebox';
import { bytesText } from '../../../client/bytes.ts';
import type { DefinedJob } from '../../../client/jobs/define-job.ts';
import { reasonOf, retryAfterMs } from '../../../client/jobs/job-failure.ts';
import { GAVE_UP, resultKey } from '../../../client/jobs/job-result.ts';
import type { QueueMessage } from '../../../client/queue/queue-message.ts';
import { RECEIVE_MAX } from '../../../core/machine/features/queue/queue-limits.ts';
import { withoutUndefined } from '../../../lib/base/without-undefined.ts';
import { invalidFieldsProblem } from '../../shared/input-validator.ts';
import { Problem } from '../../shared/problem.ts';
import type { ApiLimits } from '../api-limits.ts';
import type { ApiRoute } from '../api-route.ts';
import { fieldReader, optionalInteger, optionalText, payload, strictObject } from '../field-schemas.ts';
import { FINISH, noRunProblem, queryRun, toJobId } from '../operations/job-operations.ts';
import { writeReceipt } from '../operations/receipts.ts';
import { singleRoute } from './write-routes.ts';

const JOB = '/v1/jobs/{job}';
const WORKFLOW = '/v1/workflows/{workflow}';
const WAIT_MS = 10_000;

const RUN = Type.Object({
  state: Type.String({ description: 'Such as ready, received, failed, completed or cancelled' }),
  result: Type.Optional(payload('Result')),
  reason: optionalText('Why it has failed'),
  attempts: Type.Optional(Type.Integer()),
});
const RECEIVED = Type.Object({
  id: Type.String(),
  receipt: Type.String(),
  attempt: Type.Integer(),
  progress: optionalText('What the previous attempt has reported'),
  timeoutMs: optionalInteger('Time after which the worker should fail the attempt', 1),
  input: payload('ReceivedInput'),
});

export function jobRoutes(limits: ApiLimits): readonly ApiRoute[] {
  return [
    singleRoute('send', 'POST', JOB, { status: 202 }),
    receiveRoute(limits),
    ...(['extend', 'complete', 'fail'] as const).map((name) => singleRoute(name, 'POST', `${JOB}/${name}`)),
    GET_JOB,
    cancelRoute('job'),
  ];
}

export function workflowRoutes(): readonly ApiRoute[] {
  return [
    singleRoute('start', 'POST', WORKFLOW, { status: 202 }),
    singleRoute('signal', 'POST', `${WORKFLOW}/runs/{id}/signals/{name}`, { status: 202 }),
    GET_RUN,
    cancelRoute('workflow'),
  ];
}

/** It takes no `Idempotency-Key`, since a job whose response was lost is delivered again after `finishMs`. */
function receiveRoute({ waitMsMax }: ApiLimits): ApiRoute {
  const fields = {
    max: optionalInteger('Maximum number of jobs; 1 by default', 1, RECEIVE_MAX),
    waitMs: optionalInteger(`Time in ms to wait for a job; ${WAIT_MS} by default`, 0, waitMsMax),
    finishMs: FINISH,
  };
  const readFields = fieldReader(fields);
  return {
    operationId: 'receive',
    method: 'POST',
    path: `${JOB}/receive`,
    summary: 'Receive jobs to work on',
    changes: true,
    body: strictObject(fields),
    responses: { 200: Type.Object({ jobs: Type.Array(RECEIVED) }) },
    async handle({ client, definitions, path, body, waitSignal }) {
      const job = definitions.get('job', path['job']);
      if (job.schedule !== undefined)
        throw invalidFieldsProblem([
          { in: 'path', pointer: '/job', detail: 'has a schedule, which only a JavaScript worker runs' },
        ]);
      const options = {
        waitMs: WAIT_MS,
        ...readFields(body),
        ...(job.rate && { rate: job.rate }),
        signal: waitSignal(),
      };
      const messages = await client
        .queue(job.name)
        .receive(options)
        .catch((error: unknown) => {
          if (options.signal.aborted) return [];
          throw error;
        });
      const jobs = await Promise.all(messages.map((message) => deliver(job, message)));
      return { status: 200, body: { jobs: jobs.filter((each) => each !== undefined) } };
    },
  };
}

/** Describes a job for its worker. If the schema rejects the input, the attempt fails as in a JavaScript worker. */
async function deliver(
  job: DefinedJob<unknown, unknown>,
  message: QueueMessage,
): Promise<object | undefined> {
  const { id, customId, attempt, progress } = message;
  try {
    return {
      id: customId ?? String(id),
      receipt: writeReceipt(job.name, message),
      attempt,
      progress,
      timeoutMs: Number.isFinite(job.timeoutMs) ? Math.ceil(job.timeoutMs) : undefined,
      input: job.input.read(message.text()),
    };
  } catch (error) {
    // Ignore a failure to release the job: it is redelivered after its visibility timeout. Throwing would also delay
    // the other jobs of this request until then.
    await message
      .giveBack(withoutUndefined({ reason: reasonOf(error), delayMs: retryAfterMs(attempt, error) }))
      .catch(() => undefined);
    return undefined;
  }
}

/** It takes no `Idempotency-Key`, since only the commit shows its result, which a record therefore cannot hold. */
function cancelRoute(kind: 'job' | 'workflow'): ApiRoute {
  const fields = { reason: optionalText('Shown to operators') };
  const readFields = fieldReader(fields);
  const read = kind === 'job' ? GET_JOB : GET_RUN;
  const accepted = Type.Boolean({
    description: 'False if it has ended, is being cancelled, or has begun a pivot step',
  });
  return {
    operationId: kind === 'job' ? 'cancelJob' : 'cancelRun',
    method: 'POST',
    path: `${read.path}/cancel`,
    summary: kind === 'job' ? 'Cancel a job' : 'Cancel a run',
    changes: true,
    body: strictObject(fields),
    responses: { 200: Type.Object({ accepted }) },
    problems: ['not-found'],
    async handle(api) {
      const { client, definitions, path, body, call } = api;
      const { [kind]: name = '', id = '' } = path;
      const runs =
        kind === 'job'
          ? client.job(definitions.get(kind, name))
          : client.workflow(definitions.get(kind, name));
      const isAccepted = await runs.cancel(toJobId(id), { ...readFields(body), ...call });
      // Read the run to respond with 404 if its ID is unknown. A caller without read permission gets only the result of
      // the cancellation.
      if (!isAccepted)
        await read.handle(api).catch((error: unknown) => {
          if (error instanceof Problem) throw error;
        });
      return { status: 200, body: { accepted: isAccepted } };
    },
  };
}

const GET_JOB: ApiRoute = {
  operationId: 'getJob',
  method: 'GET',
  path: `${JOB}/runs/{id}`,
  summary: 'Read the state and the result of a job',
  responses: { 200: RUN },
  problems: ['not-found'],
  async handle(api) {
    const { name, hasResult, output } = api.definitions.get('job', api.path['job']);
    const { id: given = '' } = api.path;
    const { id, run, outcome } = await queryRun(api, 'run', name, given);
    if (id === undefined) throw noRunProblem(given);
    const stored = hasResult
      ? ((await api.client.kv.get(resultKey(name, id), api.call))?.value ?? run?.result)
      : undefined;
    const text = stored && bytesText(stored);
    if (text?.startsWith(GAVE_UP))
      return { status: 200, body: { state: 'gave-up', reason: text.slice(GAVE_UP.length) } };
    if (text !== undefined) return { status: 200, body: { state: 'completed', result: output.read(text) } };
    if (run === undefined && id === toJobId(given)) throw noRunProblem(given);
    // Without a result, a history or a generated ID, the cluster does not know how a job has ended.
    return {
      status: 200,
      body: { state: run?.state ?? outcome ?? 'ended', attempts: run?.attempts, reason: run?.reason },
    };
  },
};

const GET_RUN: ApiRoute = {
  operationId: 'getRun',
  method: 'GET',
  path: `${WORKFLOW}/runs/{id}`,
  summary: 'Read the state and the result of a run',
  responses: { 200: RUN },
  problems: ['not-found'],
  async handle(api) {
    const { name, job } = api.definitions.get('workflow', api.path['workflow']);
    const { id = '' } = api.path;
    const { state, reason, result } = await queryRun(api, 'outcome', name, id);
    if (state === undefined) throw noRunProblem(id);
    return { status: 200, body: { state, reason, result: result && job.output.read(bytesText(result)) } };
  },
};
