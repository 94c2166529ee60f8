/** The rules against lost signals and failures for runs that the real nodes and workers of 0.23 have begun. */

import { expect, test } from 'vitest';
import * as current from '../../../src/index.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { startRelease, upgradeAllAtOnce } from './upgrade-steps.ts';

/** Under the earlier rules, the wait that has lost its race consumes `stop`, and the read of `status` returns undefined. */
const EARLIER = 'consumed undefined';
const STRICT = 'left';

function deploy({ connect, defineWorkflow, Declined }: typeof current, endpoints: readonly string[]) {
  const client = connect(endpoints, { timeoutMs: 60_000 });
  const flow = client.workflow(defineWorkflow('order', { signals: { go: true, stop: true } }));
  const handler: Parameters<typeof flow.work>[0] = async (_, run) => {
    let isConsumed = false;
    const response = await run.step('charge', () => new Response('', { status: 402 }));
    await Promise.race([run.waitFor('stop').then(() => (isConsumed = true)), run.sleep('timer', 0)]);
    await run.waitFor('go');
    if (!isConsumed) return STRICT;
    void run.step('unawaited', () => Promise.reject(new Declined('no')));
    return `consumed ${Reflect.get(response, 'status')}`;
  };
  const begin = async (id: string): Promise<void> => {
    await using _ = work();
    await flow.start({}, { id });
    await until('it waits', async () => {
      const run = await flow.getRun(id);
      return run?.state === 'delayed' && run.steps.at(-1)?.name === 'go';
    });
  };
  const work = () => flow.work(handler, { signals: false });
  const finish = async (id: string): Promise<unknown> => {
    await using _ = work();
    for (const name of ['stop', 'go'] as const) await flow.signal(id, name);
    return await flow.result(id);
  };
  return { begin, finish, [Symbol.asyncDispose]: () => client.close() };
}

test('a run that 0.23 began replays as before, and a new run is strict', async () => {
  captureWarnings();
  await using cluster = await ProcessCluster.create(3);
  {
    await using old = deploy(await startRelease(cluster, '5b8bd1399'), cluster.endpoints);
    await old.begin('earlier');
  }
  await upgradeAllAtOnce(cluster);
  await using next = deploy(current, cluster.endpoints);
  await next.begin('strict');
  expect(await next.finish('earlier')).toBe(EARLIER);
  expect(await next.finish('strict')).toBe(STRICT);
});
