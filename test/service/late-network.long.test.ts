/** A separate host, simulated by a network namespace, gets its network late, as after a power failure. Requires root. */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { PROGRAM } from '../cli/run-cli.ts';
import { shell } from '../support/shell.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/until.ts';

const STORE = '10.77.0.1';
const KIT = new URL('../../dist/package/service.js', import.meta.url).href;
const NAMES = ['hello', 'kvorum-gateway', 'run', 'users'];
const HELLO = `
  const server = require('node:http').createServer((_, response) => response.end('hello'));
  server.listen(3000);
  import(${JSON.stringify(KIT)}).then(({ join }) => join(server, { service: 'hello', noticeMs: 0 }));
`;

/** A network namespace that is removed at the end of the test, with all its processes. */
class NetworkNamespace {
  readonly name: string;
  #stderr = '';

  private constructor(name: string) {
    this.name = name;
  }

  static async create(name: string): Promise<NetworkNamespace> {
    const machine = new NetworkNamespace(`${name}-${process.pid}`);
    await shell('ip', 'netns', 'add', machine.name);
    onTestFinished(async () => {
      const pids = (await shell('ip', 'netns', 'pids', machine.name)).split('\n').filter(Boolean);
      // Some may have just exited.
      if (pids.length > 0) await shell('kill', '-KILL', ...pids).catch(() => undefined);
      await shell('ip', 'netns', 'del', machine.name);
    });
    await machine.ip('link', 'set', 'lo', 'up');
    return machine;
  }

  ip(...words: readonly string[]): Promise<string> {
    return shell('ip', '-n', this.name, ...words);
  }

  start(...words: readonly string[]): ChildProcess {
    const command = ['netns', 'exec', this.name, process.execPath, ...words];
    const env = { ...process.env, KVORUM_ENDPOINTS: `${STORE}:7401` };
    const child = spawn('ip', command, { env, stdio: ['ignore', 'ignore', 'pipe'] });
    child.stderr?.on('data', (data: Buffer) => (this.#stderr += data.toString()));
    onTestFinished(() => void child.kill('SIGKILL'));
    return child;
  }

  get stderr(): string {
    return this.#stderr;
  }
}

test('services, gateways and shops wait for the network, and follow address changes', async () => {
  const directory = temporaryDirectory();
  const [storage, late] = [
    await NetworkNamespace.create('kvorum-store'),
    await NetworkNamespace.create('kvorum-late'),
  ];
  await storage.ip('link', 'add', 'lan', 'type', 'veth', 'peer', 'name', 'lan', 'netns', late.name);
  await storage.ip('addr', 'add', `${STORE}/24`, 'dev', 'lan');
  await storage.ip('link', 'set', 'lan', 'up');
  const node = ['node', '--id', '1', '--cluster-id', 'late', '--members', `1=${STORE}:7401`];
  storage.start(PROGRAM, ...node, '--dir', join(directory, 'n1'), '--trusted-network');

  const addresses = async (): Promise<readonly string[]> => {
    const found = NAMES.map(async (name) => {
      const ask = [PROGRAM, 'service', 'list', name, '--json'];
      const output = await shell(
        'ip',
        'netns',
        'exec',
        storage.name,
        process.execPath,
        ...ask,
        '--endpoints',
        `${STORE}:7401`,
      );
      return /"address":"([\d.]+)"/.exec(output)?.[1] ?? 'none';
    });
    return Promise.all(found);
  };
  const isAt = (...expected: readonly string[]): Promise<true> =>
    until(
      { what: `services at ${expected.join()}`, timeoutMs: 120_000 },
      async () => String(await addresses().catch(() => [])) === String(expected),
    );
  late.start('-e', HELLO);
  late.start(
    PROGRAM,
    'run',
    '--service',
    'run',
    '--port',
    '3001',
    '--',
    process.execPath,
    '-e',
    HELLO.replace('3000', '3001'),
  );
  late.start(
    PROGRAM,
    'gateway',
    '--host',
    '10.77.0.2',
    '--port',
    '3002',
    '--keep',
    join(directory, 'kept.json'),
  );
  late.start(PROGRAM, 'shop', 'serve', 'users', '--host', '10.77.0.2', '--port', '3003');
  await until('messages about the network', () =>
    /run is not registered yet/.test(late.stderr) &&
    /does not have the address 10.77.0.2 yet/.test(late.stderr)
      ? true
      : undefined,
  );
  await late.ip('addr', 'add', '10.77.0.2/24', 'dev', 'lan');
  await late.ip('link', 'set', 'lan', 'up');
  await isAt('10.77.0.2', '10.77.0.2', '10.77.0.2', '10.77.0.2');
  expect(late.stderr).toContain('run is registered at 10.77.0.2:3001');
  await late.ip('addr', 'del', '10.77.0.2/24', 'dev', 'lan');
  await late.ip('addr', 'add', '10.77.0.3/24', 'dev', 'lan');
  // Gateways and shops that listen on a specific address cannot move.
  await isAt('10.77.0.3', '10.77.0.2', '10.77.0.3', '10.77.0.2');
});
