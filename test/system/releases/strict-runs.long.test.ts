/** The rules against lost signals and failures across the upgrade from 0.23, with that release's real nodes and workers. */

import { expect, test } from 'vitest';
import * as current from '../../../src/index.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { change, reach, startRelease } from './upgrade-steps.ts';

/** Under the earlier rules, the wait that has lost its race consumes `stop`, and the read of `status` returns undefined. */
const EARLIER = 'consumed undefined';
const STRICT = 'left';

function deploy({ connect, defineWorkflow, Declined }: typeof current, endpoints: readonly string[]) {
  const client = connect(endpoints, { timeoutMs: 60_000 });
  const flow = client.workflow(defineWorkflow('order', { signals: { go: true, stop: true } }));
  const handled = new Set<string | undefined>();
  const handler: Parameters<typeof flow.work>[0] = async (_, run) => {
    handled.add(run.customId);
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
  const signal = async (id: string): Promise<void> => {
    for (const name of ['stop', 'go'] as const) await flow.signal(id, name);
  };
  const work = () => flow.work(handler, { signals: false });
  const finish = async (id: string): Promise<unknown> => {
    await using _ = work();
    await signal(id);
    return await flow.result(id);
  };
  return { client, flow, handled, work, begin, signal, finish, [Symbol.asyncDispose]: () => client.close() };
}

test('runs that 0.23 began replay as before, and its workers never get a strict run', async () => {
  captureWarnings();
  await using cluster = await ProcessCluster.create(3);
  const { endpoints, local } = cluster;
  await using old = deploy(await startRelease(cluster, '5b8bd1399'), endpoints);
  await using next = deploy(current, endpoints);
  await old.begin('old-nodes');
  await next.begin('new-worker');
  for (const [at, node] of local.ids.entries()) {
    const [first, second] = at % 2 === 0 ? [old, next] : [next, old];
    await first.begin(`rolling-${at}`);
    await change(cluster, node, undefined);
    expect(await second.finish(`rolling-${at}`)).toBe(EARLIER);
  }
  await reach(cluster, PROTOCOL_VERSION);
  await old.begin('new-nodes');
  expect(await next.finish('old-nodes')).toBe(EARLIER);
  expect(await next.finish('new-nodes')).toBe(EARLIER);
  expect(await old.finish('new-worker')).toBe(EARLIER);

  await next.begin('strict');
  await using _ = old.work();
  await old.signal('strict');
  await until('it is held back', async () => (await old.flow.getRun('strict'))?.state === 'delayed');
  await old.begin('passing');
  expect(await old.finish('passing')).toBe(EARLIER);
  expect(await old.flow.getRun('strict')).toMatchObject({ state: 'delayed', unreadSignals: ['go', 'stop'] });
  await using worker = next.work();
  expect(await old.flow.result('strict')).toBe(STRICT);
  await worker.close();
  expect(old.handled).not.toContain('strict');
});
