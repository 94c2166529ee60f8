/** Runs of `defineWorkflow` across the upgrade from release 0.15, with that release's real nodes and library. */

import { expect, test } from 'vitest';
import { z } from 'zod';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import * as current from '../../../src/index.ts';
import { SINCE } from '../../../src/lib/base/version.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { PROTOCOL_15 } from '../../support/protocols.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';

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

test('the runs that release 0.15 has left open finish during and after a rolling upgrade', async () => {
  captureWarnings();
  await using cluster = await ProcessCluster.create(3);
  const { local, endpoints } = cluster;
  const { program, library } = await builtCommit('2b928a96');
  const previous = (await import(library)) as typeof current;
  const reaches = async (version: number) =>
    cluster.statusWhere(
      await cluster.leader(),
      `has version ${version}`,
      ({ clusterVersion }) => clusterVersion >= version,
    );
  local.program = program;
  await local.start();
  await reaches(PROTOCOL_15);
  const waiting = ['early', 'mixed', 'old', 'amended'];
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
  {
    await using early = deploy(current, endpoints, ADDS);
    expect(await early.check()).toMatchObject({ checked: 5, stopped: [] });
    await expect(early.finish('early')).rejects.toThrow('finish the upgrade');
  }
  local.program = undefined;
  await local.restart(1);
  {
    await using mixed = deploy(current, endpoints);
    expect(await mixed.finish('mixed')).toEqual({});
    const shares = mixed.client.workflow(current.defineWorkflow('shares'));
    shares.work(
      (_, run) => run.child('parcel', current.defineWorkflow('parcel'), {}, { pivot: true }),
      QUIET,
    );
    await expect(shares.result(await shares.start({}))).rejects.toThrow('its calls were refused');
  }
  for (const id of [2, 3]) await local.restart(id);
  await reaches(SINCE.addedFields);
  {
    await using old = deploy(previous, endpoints);
    expect(await old.finish('old')).toEqual({});
  }
  await using next = deploy(current, endpoints, ADDS);
  expect(await next.client.queue('parcel').returnFailed()).toBe(1);
  await next.orders.retry('early');
  for (const id of ['early', 'amended', 'failed']) expect(await next.finish(id)).toEqual({ fee: 50 });
  const { entries } = await next.client.kv.range({ prefix: 'charged/' });
  expect(entries.map(({ version }) => version)).toEqual([1, 1, 1, 1, 1]);
  for (const id of [...waiting, 'failed']) await next.client.queue('order').forgetRun(id);
  expect((await next.client.queue('order').summary()).bytes).toBe(0);
});
