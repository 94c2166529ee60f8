/** Nodes with a low open-file limit. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { capClientLimits } from '../../../src/node/clients/cap-client-limits.ts';
import { DEFAULT_LIMITS } from '../../../src/node/config.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const PROGRAM = fileURLToPath(new URL('../../../dist/package/kvorum.js', import.meta.url));
const OPEN_FILES = 160;

interface LimitedNode extends AsyncDisposable {
  readonly endpoint: string;
  readonly process: ChildProcess;
}

/** Starts a node with a low open-file limit. */
async function limitedNode(directory: string): Promise<LimitedNode> {
  const [port = 0] = await freePorts(1);
  const endpoint = `127.0.0.1:${port}`;
  const flags = ['--id=1', `--members=1=${endpoint}`, '--cluster-id=c', `--dir=${directory}/n1`];
  const command = `ulimit -n ${OPEN_FILES}; exec "$@"`;
  const child = spawn('sh', ['-c', command, 'sh', process.execPath, PROGRAM, 'node', ...flags], {
    stdio: 'ignore',
  });
  const ended = once(child, 'exit');
  const stop = async (): Promise<void> => {
    child.kill('SIGTERM');
    await ended;
  };
  return { endpoint, process: child, [Symbol.asyncDispose]: stop };
}

/** Returns a process's thread count; undefined where the system does not expose it. */
function threadsOf({ pid }: ChildProcess): number | undefined {
  return existsSync(`/proc/${pid}/task`) ? readdirSync(`/proc/${pid}/task`).length : undefined;
}

test('a node survives more clients than its open-file limit', async () => {
  const directory = temporaryDirectory();
  await using node = await limitedNode(directory);
  const endpoints = [node.endpoint];
  const first = connect(endpoints, { timeoutMs: 60_000 });
  await first.kv.put('first', 'x');
  const threads = threadsOf(node.process);
  const crowd = Array.from({ length: 220 }, () => connect(endpoints, { timeoutMs: 3_000 }));
  const puts = await Promise.allSettled(crowd.map((client) => client.kv.put('crowd', 'x')));
  expect(puts.filter(({ status }) => status === 'rejected').length).toBeGreaterThan(60);
  // These fill a log segment, so the node must open another file.
  const value = 'v'.repeat(1 << 20);
  for (let at = 0; at < 20; at++) await first.kv.put(`large${at}`, value);
  expect(node.process.exitCode).toBeNull();
  // If the system has no thread left, LevelDB and libuv abort the process. So no thread may be started later.
  expect(threadsOf(node.process)).toBe(threads);
  await Promise.all([first, ...crowd].map((client) => client.close()));
});

test('a client beyond the limit is rejected, while the others continue', async () => {
  const directory = temporaryDirectory();
  await using node = await limitedNode(directory);
  const endpoints = [node.endpoint];
  const clients = [connect(endpoints, { timeoutMs: 60_000 })];
  await clients[0]?.kv.put('first', 'x');
  const { connectionsMax } = capClientLimits(DEFAULT_LIMITS, { openFiles: OPEN_FILES, memoryBytes: 2 ** 30 });
  while (clients.length < connectionsMax) {
    const client = connect(endpoints, { timeoutMs: 60_000 });
    clients.push(client);
    await client.kv.get('first');
  }
  const surplus = connect(endpoints, { timeoutMs: 8_000 });
  await expect(surplus.kv.get('first')).rejects.toMatchObject({ code: 'CONNECTION_LIMIT' });
  await clients[0]?.kv.put('first', 'y');
  await Promise.all([surplus, ...clients].map((client) => client.close()));
});
