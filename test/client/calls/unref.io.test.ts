/** After `unref`, only pending calls keep a process alive. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { setUp } from '../fixture.ts';

const PACKAGE = new URL('../../../dist/package/index.js', import.meta.url);

test.for(['leader', 'any', 'nearest'])(
  'after unref, a process exits once its read from %s has failed over',
  async (from) => {
    const { cluster } = await setUp(3);
    cluster.fault = ({ kind }, node) => {
      if (kind !== 'query') return undefined;
      cluster.fault = () => undefined;
      cluster.node(node).silent = true;
      if (node === 1) cluster.leader = 2;
      return 'ignore';
    };
    const script = `import { connect } from ${JSON.stringify(PACKAGE)};
    const client = connect(${JSON.stringify(cluster.endpoints)}, { timeoutMs: 30_000, silenceMaxMs: 3_600_000 });
    await client.ready();
    client.unref();
    await client.kv.get('a', { consistency: 'stale', from: '${from}', timeoutMs: Infinity });
    console.log('read');`;
    const exited = promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script]);
    onTestFinished(() => void exited.child.kill());
    expect((await exited).stdout).toBe('read\n');
  },
);
