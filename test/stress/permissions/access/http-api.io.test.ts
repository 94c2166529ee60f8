import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { API_LIMITS } from '../../../../src/apps/api/api-limits.ts';
import { Definitions } from '../../../../src/apps/api/definitions.ts';
import { writeReceipt } from '../../../../src/apps/api/operations/receipts.ts';
import { apiRoutes, serveApi } from '../../../../src/apps/api/serve-api.ts';
import { defineJob } from '../../../../src/client/jobs/define-job.ts';
import { APP } from '../../../apps/api/api-fixture.ts';
import { type App, checkApp, createTokenCallers } from './app-states.ts';
import { bearer, type Caller } from './callers.ts';
import type { DisturbedCluster } from './disturbed-cluster.ts';
import {
  DENIED,
  LATE_MARKER,
  type NearEntitlements,
  type Sample,
  type StatusRule,
  type Wait,
} from './matrix.ts';
import { OpenRequest } from './open-request.ts';
import { appStates } from './server-states.ts';

const ROUTES = apiRoutes(API_LIMITS);
const PARAMETERS: Readonly<Record<string, string>> = {
  key: 'private',
  collection: 'items',
  job: 'double',
  workflow: 'approval',
  id: 'private',
  name: 'decided',
};

const NEAR: NearEntitlements = {
  // Reading a queue consumes it.
  reader: /^GET|\/(query|count|receive|extend|fail)$/,
  inspector: /^GET \/v1\/(jobs|workflows)\//,
  writer: /^(PUT|DELETE) \/v1\/keys|^POST .*\/(documents|transactions|double|approval|cancel|decided)$/,
};

/** A node is no user, and so has no role. */
const STATUSES: StatusRule = (cell) => (cell[1].name.endsWith('for a node') ? [403] : DENIED(cell));

/** Returns the body of a request for each operation. */
function bodiesOf([first, second]: readonly string[]): Readonly<Record<string, object | undefined>> {
  return {
    getKey: undefined,
    listKeys: undefined,
    watchKeys: undefined,
    putKey: { value: 'new' },
    deleteKey: undefined,
    get: undefined,
    query: {},
    count: {},
    insert: { id: 'new' },
    replace: { stock: 1 },
    update: { increment: { stock: 1 } },
    delete: undefined,
    transact: { operations: ['other/key', 'deletable'].map((key) => ({ op: 'putKey', key, value: 'new' })) },
    send: { input: { n: 1 } },
    receive: { waitMs: 0 },
    extend: { receipt: first },
    complete: { receipt: first, result: { n: { $bigint: '2' } } },
    fail: { receipt: second },
    getJob: undefined,
    cancelJob: {},
    start: { input: { n: 1 } },
    signal: { data: { by: 'ada' } },
    getRun: undefined,
    cancelRun: {},
  };
}

async function prepare(cluster: DisturbedCluster): Promise<App> {
  const { admin } = cluster;
  const callers = await createTokenCallers(cluster);
  for (const n of [2, 3]) await admin.job(APP.double).send({ n });
  const received = await admin.queue('double').receive({ max: 2, finishMs: 600_000 });
  const bodies = bodiesOf(received.map((message) => writeReceipt('double', message)));
  // Each caller waits for a job of its own, so that none can take another's.
  const fields = z.object({ text: z.string() });
  const jobs = new Map(callers.all.map((caller, at) => [caller, defineJob(`awaited-${at}`, { fields })]));
  const start: App['start'] = async ({ connect, token, timeoutMs }) => {
    const server = await serveApi({
      client: connect({ token }),
      connect,
      definitions: new Definitions([APP, ...jobs.values()]),
      service: 'kvorum-api',
      version: '1',
      signals: false,
      noticeMs: 1,
      limits: { storeMs: timeoutMs },
      onBug: (error) => expect.soft(error).toBeUndefined(),
    });
    onTestFinished(() => server.close());
    const open = (caller: Caller, line: string, body?: object) =>
      new OpenRequest(server.url, line, { headers: bearer(caller) }, body);
    const sampleOf = (line: string, body?: object): Sample => ({
      name: line,
      async send(caller) {
        const { isSuccess, status, text } = await open(caller, line, body).finish(/event: heartbeat/);
        return { isServed: isSuccess, status, text };
      },
    });
    const samples = Object.entries(bodies).map(([name, body]) => {
      const { method, path } = ROUTES.find(({ operationId }) => operationId === name)!;
      return sampleOf(
        `${method} ${path.replaceAll(/\{(\w+)\}/g, (_, key: string) => PARAMETERS[key]!)}`,
        body,
      );
    });
    const receive: Wait = async (caller) => {
      const { name } = jobs.get(caller)!;
      const request = open(caller, `POST /v1/jobs/${name}/receive`, { waitMs: API_LIMITS.waitMsMax });
      // A wait shows nothing, but this later request passes through the same client.
      await samples[0]!.send(caller);
      return () => request.text;
    };
    return {
      samples: [
        ...samples,
        ...['keys', 'watch'].map((path) => sampleOf(`GET /v1/${path}?prefix=priv`)),
        { ...sampleOf('GET /openapi.json'), open: 'it describes the definitions, and no data' },
      ],
      waits: { watch: (caller) => open(caller, 'GET /v1/watch').follow(/heartbeat/), receive },
    };
  };
  const writeLate = async (): Promise<void> => {
    for (const job of jobs.values()) await admin.job(job).send({ text: LATE_MARKER });
    await admin.kv.put('private', LATE_MARKER);
  };
  return { callers, start, writeLate, near: NEAR, statusesOf: STATUSES };
}

test('every route of the HTTP API has a sample', () => {
  expect(Object.keys(bodiesOf([])).toSorted()).toEqual(
    ROUTES.map(({ operationId }) => operationId).toSorted(),
  );
});

test.each(appStates('api'))('the HTTP API admits no refused caller: %s', (state) => checkApp(state, prepare));
