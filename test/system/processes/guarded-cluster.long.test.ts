/** A local cluster with authentication enabled. The owner of its directory needs no login. */

import { cpSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { kvorum } from './command.ts';
import { usePerTestCluster } from './per-test-cluster.ts';

const own = usePerTestCluster();
const { cluster, statusWhere } = own;

test('a local cluster can be repaired, partitioned and enlarged while authentication is enabled', async () => {
  const started = await cluster('start', '--shop', '--detach', '--json', '--port', own.port);
  const { endpoints, shop } = JSON.parse(started.stdout);
  const at = ['--endpoints', endpoints.join(','), '--timeout', '20s'];
  const password = join(own.dir, 'password');
  writeFileSync(password, 'open\n');
  const enabling = ['auth', 'enable', '--admin', 'ann', '--password-file', password, ...at];
  expect(await kvorum(...enabling)).toMatchObject({ status: 0 });
  expect(await kvorum('get', 'hello', ...at)).toMatchObject({ status: 5 });
  const operator = ['--token-file', join(own.dir, 'n1', 'data', 'operator-token')];
  expect(await kvorum('get', 'hello', ...operator, ...at)).toMatchObject({ stdout: 'world' });

  // The shop restarts with a token.
  await expect.poll(async () => (await fetch(`${shop.urls[0]}/v1/products`)).status).toBe(200);

  const change = async (...lines: readonly string[]): Promise<void> => {
    for (const line of lines) {
      const { status, stderr } = await cluster(...line.split(' '));
      expect(status, `${line}: ${stderr}`).toBe(0);
    }
  };
  await change('kill 1', 'restart 1', 'partition 1/2,3', 'heal');
  // A node that is killed after a write, and restarts in the minority, cannot catch up, and so authenticates no caller.
  const first = ['--endpoints', endpoints[0], '--timeout', '20s'];
  expect(await kvorum('put', 'hello', 'again', ...operator, ...at)).toMatchObject({ status: 0 });
  await expect
    .poll(() => kvorum('get', 'hello', '--stale', ...operator, ...first))
    .toMatchObject({ stdout: 'again' });
  await change('kill 1', 'partition 1/2,3', 'restart 1', 'partition 1/2/3', 'heal', 'add');
  await statusWhere('four nodes that answer', ({ nodes }) => {
    return nodes.length === 4 && nodes.every(({ role }) => role !== undefined);
  });
});

test('a local cluster starts although its nodes have not stored a rotation, and ignores a token that only one has', async () => {
  const start = () => cluster('start', '--detach', '--json', '--port', own.port);
  const dataOf = (id: number) => join(own.dir, `n${id}`, 'data');
  const [password, file] = [join(own.dir, 'password'), join(dataOf(1), 'operator-token')];
  const { endpoints } = JSON.parse((await start()).stdout);
  const at = ['--endpoints', endpoints.join(','), '--timeout', '20s'];
  writeFileSync(password, 'open\n');
  await kvorum('auth', 'enable', '--admin', 'ann', '--password-file', password, ...at);
  await cluster('stop');
  const replaced = readFileSync(file, 'utf8');
  for (const id of [1, 2, 3])
    cpSync(join(dataOf(id), 'state'), join(own.dir, `state-${id}`), { recursive: true });
  await start();
  expect(await kvorum('auth', 'rotate-secret', '--yes', '--token-file', file, ...at)).toMatchObject({
    status: 0,
  });
  await cluster('stop');
  for (const id of [1, 2, 3]) {
    rmSync(join(dataOf(id), 'state'), { recursive: true });
    renameSync(join(own.dir, `state-${id}`), join(dataOf(id), 'state'));
  }
  expect(await start()).toMatchObject({ status: 0 });

  // A node of release 0.21 that restarts from such a state writes the replaced token until it has caught up.
  await cluster('kill', '1');
  writeFileSync(file, replaced);
  expect(await cluster('add')).toMatchObject({ status: 0 });
});
