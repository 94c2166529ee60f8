import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { clusterPort } from '../support/worker-ports.ts';
import { PROGRAM, startNode } from './run-cli.ts';

const { engines } = JSON.parse(readFileSync(join(dirname(PROGRAM), '../../package.json'), 'utf8')) as {
  readonly engines: { readonly node: string };
};
const REQUIRED = Number(engines.node.replace('>=', ''));
const OUTDATED = `${REQUIRED - 1}.9.0`;
/** Makes a process report the last version that `engines` excludes. */
const AS_OUTDATED = `--import=data:text/javascript,Object.defineProperty(process.versions,'node',{value:'${OUTDATED}'})`;
const MESSAGE = `Kvorum needs Node.js ${REQUIRED} or later, but this is Node.js ${OUTDATED}`;

test.each(['--version', '--help', 'get', 'node'])(
  'on an outdated Node.js, the installed `kvorum %s` names the required version',
  async (word) => {
    const args = [AS_OUTDATED, join(dirname(PROGRAM), 'kvorum.cjs'), word];
    expect(await startNode(args, { cwd: temporaryDirectory() }).ended).toEqual({
      status: 2,
      stdout: '',
      stderr: `error: ${MESSAGE} (CONFIG_INVALID)\n`,
    });
  },
);

test('on an outdated Node.js, connect() and startNode() name the required version, and write no file', async () => {
  const script = `import { connect, nodeConfig, startNode } from '${new URL('index.js', pathToFileURL(PROGRAM)).href}';
    const address = '127.0.0.1:${clusterPort()}';
    const config = nodeConfig({ id: 1, clusterId: 'c', members: [{ id: 1, address }], directory: 'data' });
    for (const open of [async () => connect(address), () => startNode(config)])
      await open().then(() => process.exit(1), ({ code, message }) => console.log(code, message));`;
  const cwd = temporaryDirectory();
  const ended = await startNode([AS_OUTDATED, '--input-type=module', '--eval', script], { cwd }).ended;
  expect(ended).toEqual({ status: 0, stdout: `CONFIG_INVALID ${MESSAGE}\n`.repeat(2), stderr: '' });
  expect(readdirSync(cwd)).toEqual([]);
});
