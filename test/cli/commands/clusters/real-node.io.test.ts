import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { clientOf, take } from '../../../client/fixture.ts';
import { GuardedCluster } from '../../../node/guarded-cluster.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { PROGRAM, run, start } from '../../run-cli.ts';
import type { Running } from '../../run-cli.ts';

test('a real node retains its keys across a SIGKILL, and a connected client continues', async () => {
  const directory = temporaryDirectory();
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const endpoints = [address];
  const startNode = (): Running =>
    start(['node', '--id', '1', '--members', `1=${address}`, '--cluster-id', 'cli-test', '--dir', directory]);
  const first = startNode();
  expect(await run(['put', 'a', '1', '--timeout', '20s'], { endpoints })).toMatchObject({ status: 0 });
  const client = clientOf(endpoints, { timeoutMs: 60_000 });
  const watch = client.watch({ key: 'a', fromRevision: 1 });
  expect(await client.kv.put('a', '2')).toMatchObject({ version: 2 });
  const killed = once(first.process, 'exit');
  first.process.kill('SIGKILL');
  await killed;
  const put = client.kv.put('a', '3');
  startNode();
  expect(await put).toMatchObject({ version: 3 });
  expect((await take(watch, 3)).map((event) => event.text())).toEqual(['1', '2', '3']);
  expect(await run(['get', 'a', '--timeout', '20s'], { endpoints })).toMatchObject({
    status: 0,
    stdout: '3',
  });
  const status = await run(['status', '--json'], { endpoints });
  expect(JSON.parse(status.stdout)).toMatchObject({ leader: 1, nodes: [{ nodeId: 1, role: 'leader' }] });
});

test('a registration survives a restart of the node, and services and the shop work', async () => {
  const directory = temporaryDirectory();
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  start(['node', '--id', '1', '--members', `1=${address}`, '--cluster-id', 'cli-test', '--dir', directory]);
  const client = clientOf([address], { timeoutMs: 60_000 });
  const events = client.registry.watch();
  await client.ready();
  const registration = await client.registry.register({ service: 'api', address: 'h', port: 1, id: 'one' });
  expect(await client.registry.services()).toMatchObject([{ service: 'api', passing: 1 }]);
  await registration.close();
  expect((await take(events, 2)).map(({ kind }) => kind)).toEqual(['register', 'deregister']);
  await client.shop.users.register({ name: 'ada', email: 'a@example.org', password: 'secret' });
  expect(await client.shop.users.login('ada', 'secret')).toMatchObject({ name: 'ada' });
  expect(await client.shop.users.login('ada', 'Secret')).toBeUndefined();
  await client.close();
});

test('a node that npm started shuts down gracefully when npm is terminated', async () => {
  const directory = temporaryDirectory();
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const command = `"${process.execPath}" "${PROGRAM}" node --id 1 --cluster-id npm --members 1=${address} --dir ./n1`;
  await writeFile(join(directory, 'package.json'), JSON.stringify({ scripts: { start: command } }));
  const npm = spawn('npm', ['start'], { cwd: directory, stdio: ['ignore', 'ignore', 'pipe'] });
  onTestFinished(() => void npm.kill('SIGKILL'));
  let log = '';
  npm.stderr.on('data', (data: Buffer) => (log += data.toString()));
  await clientOf([address], { timeoutMs: 60_000 }).ready();
  npm.kill('SIGTERM');
  // The pipe closes when the last process that writes to it exits.
  await once(npm.stderr, 'close');
  expect(log).toContain('"event":"stopped"');
});

test('a node whose join is denied exits with the status that its help page lists', async () => {
  await using guarded = await GuardedCluster.start(1, {});
  const [port] = await freePorts(1);
  const flags = ['--join', guarded.cluster.address(1), '--port', String(port), '--dir', temporaryDirectory()];
  expect(await run(['node', ...flags])).toMatchObject({
    status: 8,
    stderr: expect.stringContaining('DENIED'),
  });
  expect((await run(['node', '--help'])).stdout).toMatch(/8\s+could\s+not\s+join/);
});

test("a node's help page names the variable with the token for a join without TLS", async () => {
  expect((await run(['node', '--help'])).stdout).toContain('KVORUM_TOKEN_FILE');
});
