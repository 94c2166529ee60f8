/** Runs of `defineWorkflow` across the upgrade from release 0.15, with that release's real nodes and library. */

import { expect, test } from 'vitest';
import { z } from 'zod';
import * as current from '../../../src/index.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { startRelease, upgradeAllAtOnce } from './upgrade-steps.ts';

const QUIET = { signals: false };
const ADDS = { version: 2, addFields: true, input: z.object({ fee: z.number().default(50) }) };

async function ship({ tx }: current.StepContext): Promise<void> {
  if (await tx.get('down')) throw new Error('down');
}

/** Starts the workers of orders and their parcels. */
function deploy(
  { connect, defineWorkflow }: typeof current,
  endpoints: readonly string[],
  options: object = {},
) {
  const client = connect(endpoints, { timeoutMs: 60_000 });
  const parcel = defineWorkflow('parcel');
  const orders = client.workflow(defineWorkflow('order', { signals: { go: true }, ...options }));
  const handler: Parameters<typeof orders.work>[0] = async (input, run) => {
    await run.step('charge', ({ tx }) => tx.put(`charged/${run.customId}`, ''));
    await run.child('parcel', parcel, {});
    await run.waitFor('go');
    return input;
  };
  client.workflow(parcel).work((_, run) => run.step('ship', ship, { pivot: true, attempts: 1 }), QUIET);
  orders.work(handler, QUIET);
  const finish = (id: string) => orders.signal(id, 'go').then(() => orders.result(id));
  return {
    client,
    orders,
    finish,
    check: () => orders.check(handler),
    [Symbol.asyncDispose]: () => client.close(),
  };
}

test('the runs that release 0.15 has left open finish after the upgrade', async () => {
  captureWarnings();
  await using cluster = await ProcessCluster.create(3);
  const { endpoints } = cluster;
  const previous = await startRelease(cluster, '2b928a96');
  const waiting = ['unchanged', 'amended'];
  {
    await using old = deploy(previous, endpoints);
    for (const id of waiting) {
      await old.orders.start({}, { id });
      await until('it waits', async () => (await old.orders.getRun(id))?.steps.length === 3);
    }
    await old.client.kv.put('down', '');
    await expect(old.orders.result(await old.orders.start({}, { id: 'failed' }))).rejects.toThrow('down');
    await old.client.kv.delete('down');
  }
  await upgradeAllAtOnce(cluster);
  {
    await using same = deploy(current, endpoints);
    expect(await same.finish('unchanged')).toEqual({});
  }
  await using next = deploy(current, endpoints, ADDS);
  expect(await next.check()).toMatchObject({ checked: 2, stopped: [] });
  expect(await next.client.queue('parcel').returnFailed()).toBe(1);
  for (const id of ['amended', 'failed']) expect(await next.finish(id)).toEqual({ fee: 50 });
  const { entries } = await next.client.kv.range({ prefix: 'charged/' });
  expect(entries.map(({ version }) => version)).toEqual([1, 1, 1]);
  for (const id of [...waiting, 'failed']) await next.client.queue('order').forgetRun(id);
  expect((await next.client.queue('order').summary()).bytes).toBe(0);
});
