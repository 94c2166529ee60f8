import { expect, test } from 'vitest';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { stateOf } from '../../../src/lib/platform/process-identity.ts';
import { run } from '../../cli/run-cli.ts';
import { until } from '../../support/until.ts';
import { usePerTestCluster } from './per-test-cluster.ts';

const own = usePerTestCluster();
/** Polls that together outlast several periods of the throttling. */
const STEADY_POLLS = 40;

test('a throttled leader hands over and is named, until a command ends the throttling', async () => {
  const runCluster = async (...words: string[]): Promise<void> =>
    expect(await own.cluster(...words)).toMatchObject({ status: 0 });
  await runCluster('start', '--detach', '--port', own.port);
  const local = LocalCluster.open({ path: own.dir });
  const id = await until('a leader', () => local.leader());
  const node = local.processFor(id);
  const staysIn = (state: string): Promise<unknown> => {
    let polls = 0;
    return until(
      `a process that stays ${state}`,
      () => (polls = stateOf(node.identity!) === state ? polls + 1 : 0) > STEADY_POLLS,
    );
  };
  await runCluster('slow', 'leader');
  await until('another leader', async () => ((await local.leader()) ?? id) !== id);
  // On a busy host, an election may replace the leader before it has been slow for long enough.
  const stdout = await until('the alarm', async () => {
    const finding = (await run(['why', 'slow', `--endpoints=${local.endpoints.join()}`])).stdout;
    return finding.startsWith(`n${id} is slow`) && finding;
  });
  expect(stdout).toMatch(new RegExp(`^n${id} is slow: .* for a processor`));
  for (const [state, ...words] of [
    ['running', 'heal'],
    ['paused', 'pause', `${id}`],
    ['running', 'restart', `${id}`],
    ['stopped', 'kill', `${id}`],
  ] as const) {
    await runCluster('slow', `${id}`);
    for (const each of ['running', 'paused'])
      await until('throttling', () => stateOf(node.identity!) === each);
    expect(node.state).toBe('running');
    await runCluster(...words);
    await staysIn(state);
    expect([node.state, node.isSlow]).toEqual([state, false]);
  }
  await runCluster('slow', `${(id % 3) + 1}`);
  await runCluster('stop');
  expect(local.isUp).toBe(false);
});
