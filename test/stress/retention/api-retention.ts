/** Drives every writing route of the HTTP API for a month of compressed time, and compares the store's size with the manual. */

import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { waitUntil } from '../../../cluster/wait-until.ts';
import { Definitions } from '../../../src/apps/api/definitions.ts';
import { serveApi } from '../../../src/apps/api/serve-api.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { HISTORY_SHARE } from '../../../src/core/machine/features/queue/queue-limits.ts';
import { DAY_MS, MINUTE_MS } from '../../../src/lib/base/time-units.ts';
import { ask, type RetentionOptions, withTimeLapseNode } from './run-retention.ts';

interface ApiRetentionOptions extends Pick<RetentionOptions, 'path' | 'port' | 'stateBytesMax'> {
  /** Number of times per day that all routes are called. */
  readonly rounds: number;
  readonly onDay: (day: number, usedBytes: number, expectedBytes: number) => void;
}

// oxlint-disable-next-line typescript/no-explicit-any -- each route has a response of its own
type Send = (method: string, path: string, body?: object) => Promise<any>;

const DAYS = 30;
const ID_DAYS = 7;
/** Largest relative difference from the size that the manual predicts. */
const DEVIATION_MAX = 0.2;
const CALL = { timeoutMs: 120_000 };
const APP = {
  carts: defineCollection('carts', { key: 'id', schema: z.object({ id: z.string(), n: z.int() }) }),
  report: defineJob('report', { result: z.int() }),
  mail: defineJob('mail'),
  approval: defineWorkflow('approval', { input: z.object({}), signals: { decided: z.int() } }),
};

/** Returns the differences from the manual. A refused request throws. */
export function runApiRetention(options: ApiRetentionOptions): Promise<readonly string[]> {
  return withTimeLapseNode({ ...options, days: DAYS, stepDays: 1 }, async (node, address) => {
    const problems: string[] = [];
    for (let day = 1; day <= DAYS; day++) {
      // The jump looks like a stall, of which log time skips a minute.
      await ask(node, { advanceMs: DAY_MS + MINUTE_MS, collects: false });
      // No connection or session survives the skipped time.
      await using client = connect([address], CALL);
      await client.kv.put('day', String(day));
      await waitUntil(
        { what: "the expiry of yesterday's records", ...CALL },
        async () => (await client.kv.count({ prefix: 'kvorum/api/' })) === 0 || undefined,
      );
      await workOneDay(client, address, options.rounds);
      const { stateBytesUsed = 0 } = (await client.status(address)).counts ?? {};
      const expected = expectedBytes(options, day);
      options.onDay(day, stateBytesUsed, expected);
      if (day > ID_DAYS && Math.abs(stateBytesUsed / expected - 1) > DEVIATION_MAX)
        problems.push(`on day ${day}, the store has ${stateBytesUsed} bytes instead of about ${expected}`);
    }
    return problems;
  });
}

/** Adds up what `callRoutes` leaves behind, by the manual's table. */
function expectedBytes({ rounds, stateBytesMax }: ApiRetentionOptions, day: number): number {
  const page = readFileSync(
    join(import.meta.dirname, '../../../src/docs/operations/data-retention.md'),
    'utf8',
  );
  const bytes = (row: string): number => Number(new RegExp(`^\\| ${row}[^|]*\\| (\\d+)`, 'm').exec(page)![1]);
  const ofToday =
    15 * bytes('Idempotency record of the HTTP') + bytes('Result of a job') + 2 * bytes('Result of a run');
  const ids = 4 * bytes('ID that the HTTP API') + bytes('Your own ID');
  return Math.round(rounds * (ofToday + Math.min(day, ID_DAYS) * ids) + HISTORY_SHARE * stateBytesMax);
}

async function workOneDay(client: Client, address: string, rounds: number): Promise<void> {
  const server = await serveApi({
    client,
    connect: (access) => connect([address], { ...access, ...CALL }),
    definitions: new Definitions(APP),
    service: 'kvorum-api',
    version: '1',
    signals: false,
    noticeMs: 1,
    limits: { storeMs: CALL.timeoutMs },
    onBug: (error) => console.error(error),
  });
  const send: Send = async (method, path, body = {}) => {
    const key = /receive$|cancel$/.test(path) ? {} : { 'idempotency-key': randomUUID() };
    const headers = { 'content-type': 'application/json', ...key };
    const response = await fetch(`${server.url}/v1${path}`, { method, headers, body: JSON.stringify(body) });
    if (response.ok) return response.json();
    throw new Error(`${method} ${path}: ${await response.text()}`);
  };
  try {
    await using _ = client.workflow(APP.approval).work((_input, run) => run.waitFor('decided'));
    await Promise.all(Array.from({ length: rounds }, () => callRoutes(send)));
    await waitUntil(
      { what: 'the last run', ...CALL },
      async () =>
        Object.values(await client.queue('approval').counts()).every((count) => count === 0) || undefined,
    );
  } finally {
    await server.close();
  }
}

/** Calls each writing route, and leaves no data and no open work. */
async function callRoutes(send: Send): Promise<void> {
  const id = randomUUID();
  await send('PUT', `/keys/${id}`, { value: 'x' });
  await send('DELETE', `/keys/${id}`);
  const cart = `/collections/carts/documents/${id}`;
  await send('POST', '/collections/carts/documents', { id, n: 0 });
  await send('PUT', cart, { n: 1 });
  await send('PATCH', cart, { increment: { n: 1 } });
  await send('DELETE', cart);

  const receive = async (job: string): Promise<{ readonly id: string; readonly receipt: string }> =>
    (await send('POST', `/jobs/${job}/receive`, { waitMs: 60_000, finishMs: 600_000 })).jobs[0];
  await send('POST', '/jobs/report');
  await send('POST', '/jobs/report/complete', { receipt: (await receive('report')).receipt, result: 1 });
  await send('POST', '/transactions', { operations: [{ op: 'send', job: 'mail', id }] });
  const { receipt, id: failed } = await receive('mail');
  await send('POST', '/jobs/mail/extend', { receipt, finishMs: 600_000 });
  await send('POST', '/jobs/mail/fail', { receipt, isFinal: true });
  await send('POST', `/jobs/mail/runs/${failed}/cancel`);
  await send('POST', `/jobs/mail/runs/${(await send('POST', '/jobs/mail', { delayMs: DAY_MS })).id}/cancel`);

  const start = async (): Promise<string> =>
    `/workflows/approval/runs/${(await send('POST', '/workflows/approval')).id}`;
  await send('POST', `${await start()}/signals/decided`, { data: 1 });
  await send('POST', `${await start()}/cancel`);
}
