/** `kvorum cluster` as users and scripts run it. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runAtTerminal } from '../../cli/at-terminal.ts';
import { until } from '../../support/until.ts';
import { kvorum } from './command.ts';
import { usePerTestCluster, type Status } from './per-test-cluster.ts';

const own = usePerTestCluster();
const { cluster, status, statusWhere } = own;

/** Kills the leader and returns its id. On a busy machine there may be none for a while. */
function killLeader(): Promise<number> {
  return until({ what: 'a leader to kill', timeoutMs: 90_000 }, async () => {
    const killing = await cluster('kill', 'leader', '--json');
    if (killing.status === 3) return undefined;
    expect(killing).toMatchObject({ status: 0 });
    return (JSON.parse(killing.stdout) as { readonly killed: number }).killed;
  });
}

test('a local cluster can be started, broken, repaired, stopped and started again with its data', async () => {
  const started = await cluster('start', '--detach', '--json', '--port', own.port);
  expect(started).toMatchObject({ status: 0 });
  expect(started.stderr).toMatch(/\[3\/3\] first write\s+ok \(put hello=world/);
  const { endpoints, consul }: Status & { readonly consul: { readonly url: string } } = JSON.parse(
    started.stdout,
  );
  expect(endpoints).toHaveLength(3);
  // Scripts use the agent as soon as the command has exited.
  expect(await fetch(`${consul.url}/v1/agent/self`)).toMatchObject({ status: 200 });
  expect(await cluster('restart', 'consul')).toMatchObject({ status: 0 });
  expect(await fetch(`${consul.url}/v1/agent/self`)).toMatchObject({ status: 200 });
  const at = ['--endpoints', endpoints.join(','), '--timeout', '20s'];

  const again = await cluster('start', '--detach', '--port', own.port);
  expect(again).toMatchObject({ status: 0, stdout: `${endpoints.join(',')}\n` });
  expect(again.stderr).toContain('already running');
  const more = await cluster('start', '--detach', '--json', '--etcd');
  const { etcd }: { readonly etcd: { readonly urls: readonly string[] } } = JSON.parse(more.stdout);
  const versions = etcd.urls.map((url) => fetch(`${url}/version`));
  expect((await Promise.all(versions)).map((response) => response.status)).toEqual([200, 200, 200]);
  expect(more.stderr).toContain(`etcdctl --endpoints=${etcd.urls.join(',')} put hello world`);
  const moved = await cluster('start', '--detach', '--port', '19999');
  expect(moved).toMatchObject({ status: 2, stdout: '' });
  expect(moved.stderr).toContain('--port has no effect, because nodes are running');
  // A state machine is loaded by all nodes or by none, so running nodes must not pick it up one by one as they restart.
  const late = await cluster('start', '--detach', '--machine', 'counter.js');
  expect(late).toMatchObject({ status: 2, stdout: '' });
  expect(late.stderr).toContain('--machine has no effect');
  expect(readFileSync(join(own.dir, 'cluster.json'), 'utf8')).not.toContain('counter.js');
  expect(await cluster('start', '--nodes', '1')).toMatchObject({ status: 2, stdout: '' });

  expect(await kvorum('put', 'a', '1', ...at)).toMatchObject({ status: 0 });
  const leader = await killLeader();
  expect(await kvorum('put', 'a', '2', ...at)).toMatchObject({ status: 0 });
  expect(await cluster('kill', String(leader))).toMatchObject({ status: 1 });
  expect(await cluster('kill', '9')).toMatchObject({ status: 2 });
  expect(await cluster('restart', `n${leader}`)).toMatchObject({ status: 0 });
  // The restarted node is still starting, and is notified of the partition as soon as it responds.
  expect(await cluster('partition', '1/n2,3')).toMatchObject({ status: 0 });
  expect((await status()).partition).toEqual([[1], [2, 3]]);
  expect(await cluster('heal')).toMatchObject({ status: 0 });
  await statusWhere('three nodes that answer', ({ nodes }) => nodes.every((node) => node.role !== undefined));

  expect(await cluster('pause', endpoints[0] ?? '')).toMatchObject({ status: 0 });
  await statusWhere('a paused node', ({ nodes }) => nodes[0]?.process === 'paused');
  expect(await cluster('resume', '1')).toMatchObject({ status: 0 });

  for (const verb of ['delete', 'replace']) {
    const refused = await runAtTerminal(['cluster', verb, 'n1', '--dir', own.dir], 'n\n');
    expect(refused).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(/tolerates: 1 before, [01] aft/),
    });
  }

  expect(await cluster('stop')).toMatchObject({ status: 0 });
  const stopped = await cluster('status');
  expect(stopped).toMatchObject({ status: 3 });
  expect(stopped.stderr).not.toContain('unexpectedly');
  await expect(fetch(consul.url)).rejects.toThrow('fetch failed');
  const back = await cluster('start', '--detach');
  expect(back).toMatchObject({ stdout: `${endpoints.join(',')}\n` });
  expect(back.stderr).toContain('hello=world is still there');
  expect(await kvorum('get', 'a', ...at)).toMatchObject({ status: 0, stdout: '2' });
});
