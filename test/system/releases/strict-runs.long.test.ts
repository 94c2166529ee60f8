/** The runs that the real nodes and workers of 0.23 and 0.24 have begun keep the rules of their release. */

import { expect, test } from 'vitest';
import * as current from '../../../src/index.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { startRelease, upgradeAllAtOnce } from './upgrade-steps.ts';

type Race = (run: Pick<current.WorkflowRun, 'race'>, entrants: Promise<unknown>[]) => Promise<unknown>;

const undeclared: Race = (_, entrants) => Promise.race(entrants);
const declared: Race = (run, entrants) => run.race(entrants);

function deploy(
  { connect, defineWorkflow, Declined }: typeof current,
  endpoints: readonly string[],
  race: Race,
) {
  const client = connect(endpoints, { timeoutMs: 60_000 });
  const flow = client.workflow(defineWorkflow('order', { signals: { go: true, stop: true } }));
  const handler: Parameters<typeof flow.work>[0] = async (_, run) => {
    let isConsumed = false;
    const response = await run.step('charge', () => new Response('', { status: 402 }));
    await race(run, [run.waitFor('stop').then(() => (isConsumed = true)), run.sleep('timer', 0)]);
    await run.waitFor('go');
    const url = await run.step('locate', () => new URL('http://a.test'));
    if (!isConsumed) return `left ${typeof url}`;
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
  return {
    flow,
    begin,
    finish,
    work,
    check: () => flow.check(handler),
    [Symbol.asyncDispose]: () => client.close(),
  };
}

// On 0.23, the wait that has lost its race consumes `stop`, and the read of `status` returns undefined.
test.for([
  ['0.23', '5b8bd1399', 'consumed undefined', 0],
  ['0.24', '65163e20e', 'left string', 2],
] as const)(
  'a run that %s began replays as before, and a new run has the new rules',
  async ([, commit, result, warned]) => {
    captureWarnings();
    await using cluster = await ProcessCluster.create(3);
    const release = await startRelease(cluster, commit);
    {
      await using old = deploy(release, cluster.endpoints, undeclared);
      for (const id of ['unchanged', 'renamed']) await old.begin(id);
    }
    await upgradeAllAtOnce(cluster);
    await using unchanged = deploy(current, cluster.endpoints, undeclared);
    const warning = { reason: expect.stringContaining('use run.race') };
    expect(await unchanged.check()).toMatchObject({
      stopped: [],
      warnings: Array.from({ length: warned }, () => warning),
    });
    expect(await unchanged.finish('unchanged')).toBe(result);
    await unchanged.flow.start({}, { id: 'refused' });
    {
      await using _ = unchanged.work();
      await expect(unchanged.flow.result('refused')).rejects.toThrow('use run.race');
    }

    await using renamed = deploy(current, cluster.endpoints, declared);
    expect(await renamed.check()).toMatchObject({ stopped: [], warnings: [] });
    expect(await renamed.finish('renamed')).toBe(result);
    await renamed.begin('new');
    if (warned > 0) {
      // A worker of 0.24 leaves the new run, and completes one that is behind it in the queue.
      await using old = deploy(release, cluster.endpoints, undeclared);
      await renamed.flow.signal('new', 'go');
      await old.begin('later');
      expect(await old.finish('later')).toBe(result);
    }
    expect(await renamed.finish('new')).toBe('left object');
  },
);
