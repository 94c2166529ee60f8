import { existsSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../src/client/client.ts';
import { startNode } from '../cli/run-cli.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { freePorts } from '../support/free-ports.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/until.ts';
import { ROOT } from '../system/manual/pages.ts';
import { startParent } from '../system/manual/tutorial-project.ts';

const MIB = 2 ** 20;
const GIB = 2 ** 30;

test('a node takes its share of the host from the variable, and the health check finds its port', async () => {
  const [cwd, address] = [temporaryDirectory(), `127.0.0.1:${(await freePorts(1))[0]}`];
  const file = join(cwd, 'listen-address');
  const env = {
    KVORUM_LISTEN_FILE: file,
    KVORUM_NODES_PER_HOST: String(Math.ceil(totalmem() / (512 * MIB))),
  };
  const node = startParent(['node', '--dir', 'node', '--hosts', address, '--address', address], { cwd, env });
  const checkHealth = async (): Promise<number | null> =>
    (await startNode([join(ROOT, 'cluster/deploy/healthy.mjs')], { env }).ended).status;
  await until('the file', () => existsSync(file));
  await using client = connect(address, { timeoutMs: 60_000 });
  await until('the limit', async () => (await client.status(address)).counts['stateBytesMax'] === 64 * MIB);
  expect(await checkHealth()).toBe(0);
  node.process.kill('SIGTERM');
  await node.ended;
  expect(await checkHealth()).toBe(1);
});

test.for([
  { hostGib: 8, containerGib: 8, limitMib: 1_479 },
  { hostGib: 8, containerGib: 1, limitMib: 341 },
  { hostGib: 1.4, containerGib: 1.4, limitMib: 64 },
])(
  'one of three nodes on $hostGib GiB, with at most $containerGib, allows $limitMib MiB',
  async ({ hostGib, containerGib, limitMib }) => {
    await using cluster = await InProcessCluster.create(1);
    const node = await cluster.startNode(1, memoryOf(hostGib, containerGib));
    await until('the limit', () => node.status().counts['stateLimitMember'] === 1);
    expect(node.status().counts['stateBytesMax']).toBe(limitMib * MIB);
  },
);

test('a store above the limit of its share starts, reads and deletes', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1), { timeoutMs: 60_000 });
  const value = new Uint8Array(1_000_000);
  for (let key = 0; key < 70; key++) await client.kv.put(`large/${key}`, value);
  await cluster.stop(1);
  const node = await cluster.startNode(1, memoryOf(1.4, 1.4));
  await until('the limit', () => node.status().counts['stateBytesMax'] === 64 * MIB);
  await expect(client.kv.put('more', value)).rejects.toMatchObject({ code: 'NO_SPACE' });
  expect((await client.kv.get('large/0'))?.value).toHaveLength(value.length);
  await client.kv.deletePrefix('large/');
  expect(await client.kv.get('large/0')).toBeUndefined();
});

function memoryOf(hostGib: number, containerGib: number): { memoryBytes: number; hostShareBytes: number } {
  return { memoryBytes: Math.floor(containerGib * GIB), hostShareBytes: Math.floor((hostGib * GIB) / 3) };
}
