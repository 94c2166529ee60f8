import { expect, test } from 'vitest';
import { startNode } from '../../cli/run-cli.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';

const CLIENT = new URL('../../../dist/package/client.js', import.meta.url).href;

test.each([
  ['before and after', 'new Promise(setImmediate)'],
  ['only after', 'reply'],
])('a process that is busy %s it reads a reply keeps its connection', async (_, awaited) => {
  await using cluster = await InProcessCluster.start(1);
  // A client that connects before the election reports a second event.
  await cluster.leader();
  const program = `import { connect } from ${JSON.stringify(CLIENT)};
    const client = connect(undefined, { timeoutMs: 60_000, onConnection: ({ kind }) => console.log(kind) });
    const work = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_600);
    await client.ready();
    const reply = client.kv.get('key');
    await ${awaited};
    work();
    await reply;
    work();
    await client.kv.get('key');
    await client.close();`;
  const { ended } = startNode(['--input-type=module', '-e', program], { endpoints: [cluster.address(1)] });
  expect(await ended).toMatchObject({ status: 0, stdout: 'connected\n' });
});
