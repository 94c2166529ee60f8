import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { freePorts } from '../support/free-ports.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const PACKAGE = new URL('../../dist/package/index.js', import.meta.url);

test('startNode works under `node --input-type=module`, also beside a flag of V8', async () => {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const script = `import { connect, nodeConfig, startNode } from ${JSON.stringify(PACKAGE)};
    const node = await startNode(nodeConfig({ id: 1, clusterId: 'mine', directory: 'data', members: [{ id: 1, address: '${address}' }] }));
    const client = connect('${address}', { timeoutMs: 60_000 });
    await client.kv.put('a', 'stored');
    console.log((await client.kv.get('a')).text());
    await client.close();
    await node.stop();`;
  const flags = ['--max-old-space-size=1024', '--input-type=module', '--eval', script];
  const { stdout } = await promisify(execFile)(process.execPath, flags, { cwd: temporaryDirectory() });
  expect(stdout).toBe('stored\n');
});
