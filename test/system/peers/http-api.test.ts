/** The guide for other languages with curl and Flask, and the OpenAPI document with a validator and a generator. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { startApi } from '../../apps/api/api-fixture.ts';
import { createGuideProject, guideBlock } from '../../apps/api/guide-project.ts';
import { PROGRAM, start } from '../../cli/run-cli.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { compile } from '../manual/project.ts';
import { runIn } from '../package/installed.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';

const SHOPPERS = 6;
const ORDERS_EACH = 15;

async function send(method: string, url: string, body?: object) {
  const headers = { 'content-type': 'application/json', 'idempotency-key': 'first' };
  const response = await fetch(url, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  const text = await response.text();
  expect({ ok: response.ok, text }).toEqual({ ok: true, text });
  return JSON.parse(text);
}

test("the guide's Flask services lose and double no order or job while the leader and an API process are killed", async () => {
  await using cluster = await ProcessCluster.start(3);
  const { endpoints, local } = cluster;
  const [consul, users, orders] = await freePorts(3);
  const ports: Record<string, unknown> = { 8500: consul, 5001: users, 5002: orders };
  const withPorts = (text: string): string => text.replaceAll(/8500|500[12]/g, (port) => String(ports[port]));
  const cwd = createGuideProject(withPorts);
  const roles = guideBlock('role add').replaceAll('npx kvorum', '"$0" "$1"');
  await runIn(cwd, 'sh', ['-ec', roles, process.execPath, PROGRAM], {
    env: { ...process.env, KVORUM_ENDPOINTS: endpoints.join(',') },
  });
  await using anonymous = connect(endpoints, { timeoutMs: 60_000 });
  await anonymous.auth.addUser('ann', { roles: ['admin'] });
  const { token } = (await anonymous.auth.createToken('ann')) as { token: string };
  await anonymous.close();
  await using client = connect(endpoints, { timeoutMs: 60_000, token });
  expect(await client.auth.setMode('on')).toMatchObject({ kind: 'done' });

  const commands = withPorts(guideBlock('--service users')).trim().split('\n');
  // Debian's Python has Flask.
  const env = { PATH: `/usr/bin:${process.env['PATH']}` };
  const processes = [commands[0]!, ...commands].map((line) =>
    start(line.split(' ').slice(2), { cwd, endpoints, env }),
  );
  try {
    const urls = await Promise.all(
      processes.slice(0, 2).map((api) => until('the API', () => /http:[^;]+/.exec(api.stdout())?.[0])),
    );
    for (const port of [users, orders])
      await until('Flask', () => fetch(`http://127.0.0.1:${port}/`).catch(() => undefined));
    const { key: user } = await send('POST', `http://127.0.0.1:${users}/users`, { email: 'ann@example.org' });
    const headers = { authorization: `Bearer ${readFileSync(join(cwd, 'orders.token'), 'utf8').trim()}` };
    expect((await fetch(`${urls[1]}/v1/collections/users/documents/${user}`, { headers })).status).toBe(403);

    const placed: string[] = [];
    const shop = async (_: unknown, shopper: number): Promise<void> => {
      for (let at = 0; at < ORDERS_EACH; at++) {
        await send('PUT', `http://127.0.0.1:${orders}/orders/${shopper}-${at}`, { user, cents: 5 });
        const count = placed.push(`${shopper}-${at}`);
        if (count === 20) await local.kill(await cluster.leader());
        if (count === 50) processes[0]!.process.kill('SIGKILL');
      }
    };
    await Promise.all(Array.from({ length: SHOPPERS }, shop));
    await until({ what: 'the last job', timeoutMs: 120_000 }, async () =>
      Object.values(await client.queue('bill').counts()).every((count) => count === 0),
    );
    const { documents } = await send('GET', `http://127.0.0.1:${users}/users/${user}/orders`);
    expect(new Set(documents)).toEqual(new Set(placed.map((id) => ({ id, user, cents: 5, billedCents: 5 }))));
  } finally {
    for (const each of processes) each.process.kill('SIGTERM');
    await Promise.all(processes.map(({ ended }) => ended));
  }
});

test("the guide's watch prints changes", async () => {
  await using cluster = await InProcessCluster.start(1);
  await using api = await startApi(cluster.address(1));
  const program = guideBlock('# watch.py').replace('http://127.0.0.1:7460', api.server.url);
  const python = spawn('/usr/bin/python3', ['-c', program], { stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = once(python, 'close');
  let text = '';
  python.stdout.on('data', (data) => (text += data));
  try {
    await until('a change', async () => {
      await api.client.kv.put('config/mode', 'blue');
      return text.includes("'value': 'blue'");
    });
  } finally {
    python.kill();
    await closed;
  }
});

const GENERATED_CALLS = `import { Api } from './Api.js';
const { v1 } = new Api({ baseUrl: process.argv[2] ?? '' });
const { data } = await v1.insertItems({ name: 'pen', at: { $date: '2030-01-31T12:00:00Z' } });
const { name, stock, at } = (await v1.getItems(String(data.key))).data;
console.log(name, stock + 1, at?.$date);`;

test('curl works as in the guide, a validator accepts the document, and a generated client stores and reads', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using api = await startApi(cluster.address(1));
  const [cwd, { url }] = [temporaryDirectory(), api.server];
  expect(await runIn(cwd, 'sh', ['-ec', guideBlock('curl -X').replaceAll('127.0.0.1:7460', url)])).toContain(
    '"value":"blue"',
  );

  writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }');
  writeFileSync(join(cwd, 'openapi.json'), await (await fetch(`${url}/openapi.json`)).text());
  writeFileSync(join(cwd, 'calls.ts'), GENERATED_CALLS);
  const tools = [
    '@seriousme/openapi-schema-validator@2.11.0',
    'swagger-typescript-api@13.14.0',
    '@types/node@26',
  ];
  await runIn(cwd, 'npm', ['install', '--silent', '--no-audit', '--no-fund', ...tools]);
  expect(JSON.parse(await runIn(cwd, 'node_modules/.bin/validate-api', ['openapi.json']))).toMatchObject({
    valid: true,
  });
  await runIn(cwd, 'node_modules/.bin/swagger-typescript-api', ['generate', '--path', 'openapi.json']);
  expect(compile(cwd, { noEmit: false })).toEqual([]);
  expect(await runIn(cwd, process.execPath, ['calls.js', url])).toBe('pen 1 2030-01-31T12:00:00.000Z');
});
