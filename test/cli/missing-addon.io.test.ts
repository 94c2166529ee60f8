import { readdirSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { clusterPort } from '../support/worker-ports.ts';
import { PROGRAM, runAsProcess, startNode } from './run-cli.ts';

/** Makes the addon's loader look for a processor for which nothing is prebuilt. */
const env = { npm_config_arch: 'riscv64', PREBUILDS_ONLY: '1' };
const ERROR = /LevelDB's native addon, which cannot be loaded: No native build[^]*npx node-gyp rebuild/;

test.each([
  'dev --port ',
  'cluster start --port ',
  'node --dir data --id 1 --cluster-id c --members 1=127.0.0.1:',
])('`%s…` says what to do without the addon, and writes no file', async (line) => {
  const cwd = temporaryDirectory();
  const { status, stderr } = await runAsProcess(`${line}${clusterPort()}`.split(' '), { cwd, env });
  expect(stderr).toMatch(ERROR);
  expect(stderr).not.toMatch(/^ +at /m);
  expect(status).not.toBe(0);
  expect(readdirSync(cwd)).toEqual([]);
});

test('without the addon, the client works, and each startNode() rejects', async () => {
  await using cluster = await InProcessCluster.start(1);
  const script = `import { connect, nodeConfig, startNode } from '${new URL('index.js', pathToFileURL(PROGRAM)).href}';
    const client = connect('${cluster.members[0]!.address}', { timeoutMs: 60_000 });
    await client.kv.put('a', 'b');
    await client.close();
    const members = [{ id: 1, address: '127.0.0.1:${clusterPort()}' }];
    for (const directory of ['one', 'two'])
      await startNode(nodeConfig({ id: 1, clusterId: 'c', members, directory })).catch(({ code }) => console.log(code));`;
  const cwd = temporaryDirectory();
  const ended = await startNode(['--input-type=module', '--eval', script], { cwd, env }).ended;
  expect(ended).toEqual({ status: 0, stdout: 'CONFIG_INVALID\nCONFIG_INVALID\n', stderr: '' });
  expect(readdirSync(cwd)).toEqual([]);
});
