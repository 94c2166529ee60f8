import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { CallOptions } from '../../../src/client/options.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { setUp } from '../fixture.ts';

/** Prepares a call that needs several requests. */
type Prepare = (client: Client) => Promise<(options: CallOptions) => Promise<unknown>>;

const TIMEOUT_MS = 60_000;
const REQUEST_MS = 100;
const ttlMs = 600_000;

const CALLS: Record<string, Prepare> = {
  'the report of a dropped instance': async ({ registry }) => {
    const registration = await registry.register({ service: 's', address: '127.0.0.1', port: 1, ttlMs });
    await registry.deregister('s', registration.id);
    return (options) => registration.report('draining', options);
  },
  'breaking a lock': async ({ locks }) => {
    await locks.mutex('m').lock({ ttlMs });
    return (options) => locks.break('m', options);
  },
  'retrying a run by its own id': async (client) => {
    const workflow = client.workflow(defineWorkflow('w', { input: {} }));
    await workflow.start({}, { id: 'own' });
    return (options) => workflow.retry('own', options);
  },
};

test.each(Object.entries(CALLS))('all requests share the deadline in %s', async (_, prepare) => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1);
  const call = await prepare(client);
  const timesLeftMs: number[] = [];
  cluster.fault = (frame) => {
    if (!('timeLeftMs' in frame) || frame.timeLeftMs === undefined) return undefined;
    timesLeftMs.push(frame.timeLeftMs);
    clock.advance(REQUEST_MS);
    return undefined;
  };
  await call({ timeoutMs: TIMEOUT_MS });
  expect(timesLeftMs.length).toBeGreaterThan(1);
  expect(timesLeftMs).toEqual(timesLeftMs.map((_, at) => TIMEOUT_MS - at * REQUEST_MS));
});
