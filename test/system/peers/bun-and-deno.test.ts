import { spawn } from 'node:child_process';
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { programPath } from '../../../cluster/spawn-process.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { type Outcome, outcomeOf } from '../processes/command.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';

const RUNTIMES = [
  { name: 'Bun', command: ['bun', '--no-install'] },
  { name: 'Deno', command: ['deno', 'run', '--allow-all', '--no-lock'] },
] as const;

/** The script that npm installs as `kvorum`. */
const KVORUM = join(dirname(programPath()), 'kvorum.cjs');

const CLIENT = `
import { connect } from 'kvorum/client';
const [key, ...endpoints] = process.argv.slice(2);
const client = connect(endpoints);
await client.kv.put(key, 'first');
console.log((await client.kv.get(key)).text());
const watch = client.watch({ key, withState: true });
console.log((await watch.next()).value.text());
await client.kv.put(key, 'second');
console.log((await watch.next()).value.text());
await client.close();
`;

const WORKFLOW = `
import { connect, defineWorkflow } from 'kvorum';
const [name, ...endpoints] = process.argv.slice(2);
const client = connect(endpoints);
const flow = client.workflow(defineWorkflow(name, { signals: { go: true } }));
flow.work(async (_, run) => {
  const [first, second] = await Promise.all([run.step('a', async () => 1), run.step('b', () => 2), run.sleep('t', 5)]);
  await run.race([run.waitFor('go').then(() => 'lost'), Promise.all([])]);
  await run.sleep('pause', 5);
  await run.waitFor('go');
  return run.step('sum', () => first + second);
});
const id = await flow.start({});
await flow.signal(id, 'go');
console.log(await flow.result(id));
await client.close();
`;

const SERVICE = `
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createConnection } from 'node:net';
import { connect } from 'kvorum';
import { join } from 'kvorum/service';
const [name, ...endpoints] = process.argv.slice(2);
const store = connect(endpoints);
const closes = [];
const server = createServer((_, response) => {
  if (closes.push(once(response, 'close')) === 3) server.emit('all');
}).listen(0, '127.0.0.1');
await once(server, 'listening');
const service = await join(server, { service: name.toLowerCase(), store, signals: false, noticeMs: 0 });
const socket = createConnection(server.address().port, '127.0.0.1');
socket.write('GET / HTTP/1.1\\r\\nHost: a\\r\\n\\r\\n'.repeat(3));
await once(server, 'all');
socket.destroy();
await Promise.all(closes);
await service.close();
await store.close();
console.log('closed');
`;

const NODE = `
import { nodeConfig, startNode, StoreError } from 'kvorum';
const members = [{ id: 1, address: process.argv[2] }];
await startNode(nodeConfig({ id: 1, clusterId: 'test', members, directory: 'data' })).catch((error) =>
  console.log(error instanceof StoreError, error.code, error.message),
);
`;

const cluster = ProcessCluster.forAll(3);

describe.each(RUNTIMES)('$name', ({ name, command }) => {
  const refusal = `a Kvorum node cannot run on ${name}: run it with Node.js 26 or later`;

  test('the client puts, gets and watches, and the process exits after close', async () => {
    const outcome = await run([...command, script(CLIENT), name, ...cluster().endpoints]);
    expect(outcome).toEqual({ status: 0, stdout: 'first\nfirst\nsecond\n', stderr: '', created: [] });
  });

  test('a workflow runs', async () => {
    const outcome = await run([...command, script(WORKFLOW), name, ...cluster().endpoints]);
    expect(outcome).toEqual({ status: 0, stdout: '3\n', stderr: '', created: [] });
  });

  test('the pipelined responses of a service close when their client disconnects', async () => {
    const outcome = await run([...command, script(SERVICE), name, ...cluster().endpoints]);
    expect(outcome).toMatchObject({ status: 0, stdout: 'closed\n' });
  });

  test('startNode rejects, and creates no file', async () => {
    const [port] = await freePorts(1);
    const outcome = await run([...command, script(NODE), `127.0.0.1:${port}`]);
    expect(outcome).toEqual({
      status: 0,
      stdout: `true CONFIG_INVALID ${refusal}\n`,
      stderr: '',
      created: [],
    });
  });

  test('kvorum node refuses in one log line, and creates no file', async () => {
    const [port] = await freePorts(1);
    const flags = ['--id=1', '--cluster-id=test', '--dir=data', `--members=1=127.0.0.1:${port}`];
    const { stderr, ...rest } = await run([...command, KVORUM, 'node', ...flags]);
    expect(rest).toEqual({ status: 3, stdout: '', created: [] });
    expect(JSON.parse(stderr)).toMatchObject({ code: 'CONFIG_INVALID', message: refusal });
  });

  test.each(['cluster start', 'cluster restart n1', 'up'])(
    'kvorum %s refuses in one line, and creates no file',
    async (words) => {
      const { stderr, ...rest } = await run([...command, KVORUM, ...words.split(' ')]);
      expect(rest).toEqual({ status: 2, stdout: '', created: [] });
      expect(stderr).toBe(`error: ${refusal} (CONFIG_INVALID)\n`);
    },
  );
});

/** Writes a script into a new project that depends on the built package, and returns its path. */
function script(source: string): string {
  const project = temporaryDirectory();
  mkdirSync(join(project, 'node_modules'));
  symlinkSync(join(dirname(KVORUM), '../..'), join(project, 'node_modules/kvorum'));
  writeFileSync(join(project, 'package.json'), JSON.stringify({ dependencies: { kvorum: '*' } }));
  const path = join(project, 'main.mjs');
  writeFileSync(path, source);
  return path;
}

/** Runs a command in an empty directory. `created` lists what the directory contains afterwards. */
async function run([executable, ...words]: readonly [string, ...string[]]): Promise<
  Outcome & { readonly created: readonly string[] }
> {
  const cwd = temporaryDirectory();
  // Otherwise Deno checks for updates, and Bun uploads crash reports.
  const env = { ...process.env, NO_COLOR: '1', DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' };
  const child = spawn(executable, words, { cwd, env });
  onTestFinished(() => void child.kill('SIGKILL'));
  return { ...(await outcomeOf(child)), created: readdirSync(cwd) };
}
