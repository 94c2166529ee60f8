/** Each main feature once on real processes, as a new user meets it: before and after a failover, on 3 and 5 nodes. */

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { defineCollection, defineJob, field } from '../../../src/index.ts';
import { runAsProcess, start } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { usePerTestCluster } from './per-test-cluster.ts';

const own = usePerTestCluster();

const tickets = defineCollection('tickets', {
  schema: { id: field.text({ max: 20 }), email: field.text({ max: 320 }) },
  key: 'id',
  indexes: { byEmail: { on: ['email'], unique: true } },
});
const greet = defineJob('greet', {
  fields: { name: field.text({ max: 20 }) },
  result: { greeting: field.text({ max: 40 }) },
});

/** Sends a request to the shop. Returns the body of its response. */
async function post(url: string, body: object, token?: string): Promise<Record<string, string>> {
  const headers = { 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) };
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
  const text = await response.text();
  expect(response.ok, `${url}: ${text}`).toBe(true);
  return JSON.parse(text);
}

test.each([3, 5])('%i nodes serve every feature, and keep its data through a failover', async (size) => {
  const flags = ['--nodes', String(size), '--shop', '--detach', '--json', '--port', own.port];
  const started = await own.cluster('start', ...flags);
  expect(started).toMatchObject({ status: 0 });
  const { endpoints, shop } = JSON.parse(started.stdout);
  expect(endpoints).toHaveLength(size);
  const options = { endpoints, env: { KVORUM_TIMEOUT: '60s' } };
  const kvorum = async (...args: readonly string[]): Promise<string> => {
    const { status, stdout, stderr } = await runAsProcess(args, options);
    expect(status, `${args.join(' ')}: ${stderr}`).toBe(0);
    return stdout;
  };
  const client = clientOf(endpoints, { timeoutMs: 60_000 });

  const { revision } = JSON.parse(await kvorum('put', 'greeting', 'hi', '--json'));
  const watch = start(['watch', 'greeting', '--from-rev', String(revision), '--json'], options);
  await until('the first event', () => watch.stdout() !== '');
  await client.registry.register({ service: 'search', address: '127.0.0.1', port: 1, ttlMs: 300_000 });
  await client.collection(tickets).insert({ id: 't1', email: 'ann@example.com' });
  const jobId = await client.job(greet).send({ name: 'Ann' });
  const login = { name: 'ann', password: 'correct horse' };
  await post(`${shop.gateway}/v1/users`, { ...login, email: 'ann@example.com' });
  const { token } = await post(`${shop.gateway}/v1/sessions`, login);
  await post(`${shop.gateway}/v1/orders?checkout=true`, { lines: [{ sku: 'mug', quantity: 2 }] }, token);

  expect(await own.cluster('kill', 'leader')).toMatchObject({ status: 0 });

  await kvorum('put', 'greeting', 'hello');
  expect(await kvorum('get', 'greeting')).toBe('hello');
  await until('the second event', () => /hello.*\n/.test(watch.stdout()));
  const events = watch.stdout().trim().split('\n');
  expect(events.map((line) => JSON.parse(line).value)).toEqual(['hi', 'hello']);
  expect(await client.registry.services()).toContainEqual(
    expect.objectContaining({ service: 'search', passing: 1 }),
  );
  await expect(
    client.collection(tickets).insert({ id: 't2', email: 'ann@example.com' }),
  ).rejects.toMatchObject({ code: 'DUPLICATE', indexName: 'byEmail' });
  client.job(greet).work(({ name }) => ({ greeting: `Hello, ${name}` }));
  expect(await client.job(greet).result(jobId)).toEqual({ greeting: 'Hello, Ann' });
  expect(JSON.parse(await kvorum('shop', 'order', 'list', '--json')).orders).toMatchObject([
    { lines: [{ quantity: 2 }] },
  ]);

  const backup = join(temporaryDirectory(), 'monday.backup');
  await kvorum('backup', 'save', backup);
  await client.kv.delete('greeting');
  await kvorum('backup', 'restore', backup, '--prefix', 'greeting');
  expect(await kvorum('get', 'greeting')).toBe('hello');
});
