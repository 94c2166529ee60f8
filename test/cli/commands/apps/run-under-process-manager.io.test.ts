/** `kvorum run` under a process manager other than `kvorum up`, such as pm2, which also opens an IPC channel. */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { setUp } from '../../../client/fixture.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { until } from '../../../support/until.ts';
import { PROGRAM } from '../../run-cli.ts';

const SERVER = `require('node:http').createServer().listen(Number(process.env.PORT), '127.0.0.1')`;

async function forkRun(...words: readonly string[]) {
  const { cluster, client } = await setUp(1);
  const [port] = await freePorts(1);
  const child = fork(
    PROGRAM,
    ['run', '--service', 'web', '--port', String(port), '--notice', '0', ...words],
    {
      env: { PATH: process.env['PATH'], KVORUM_ENDPOINTS: cluster.endpoints.join(',') },
      execArgv: [],
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    },
  );
  onTestFinished(() => void child.kill('SIGKILL'));
  const messages: unknown[] = [];
  child.on('message', (message) => messages.push(message));
  const closed = once(child, 'close');
  const status = async (): Promise<number | null> => {
    await until('the exit', () => child.exitCode !== null || child.signalCode !== null);
    await closed;
    return child.exitCode;
  };
  return { client, child, messages, status };
}

test('a missing command is final, so that the process manager sees the failure', async () => {
  const { messages, status } = await forkRun('--restart', '--', './missing');
  expect(await status()).toBe(127);
  expect(messages).toEqual([]);
});

test('--instances exchanges no messages with the process manager, and exits on SIGTERM', async () => {
  const { client, child, messages, status } = await forkRun(
    '--instances',
    '1',
    '--',
    process.execPath,
    '-e',
    SERVER,
  );
  await until('the registration', async () => (await client.registry.lookup('web')).length === 1);
  child.send('shutdown');
  child.kill('SIGTERM');
  expect(await status()).toBe(0);
  expect(messages).toEqual([]);
});
