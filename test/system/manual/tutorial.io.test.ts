/** Runs the tutorial's application: its tests, under `kvorum dev`, and on three hosts with TLS and RBAC. */

import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, request as plainRequest } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text as readAll } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { present } from '../../../src/lib/base/assert.ts';
import { type Running, startNode } from '../../cli/run-cli.ts';
import { setUp } from '../../client/fixture.ts';
import { freePorts } from '../../support/free-ports.ts';
import { until } from '../../support/until.ts';
import { codeBlocks, ROOT, TUTORIAL } from './pages.ts';
import { shellIn } from './shell-in.ts';
import { createTutorialProject, startDev, startParent } from './tutorial-project.ts';

const DEPLOY = 'src/docs/start/deploy.md';
const TAXI = JSON.stringify({ person: 'ann', purpose: 'Taxi', cents: 2350 });

/** Reads server-sent events until one contains a text. */
async function untilEvent(events: AsyncIterable<Uint8Array>, text: string): Promise<void> {
  let received = '';
  for await (const chunk of events) if ((received += Buffer.from(chunk).toString()).includes(text)) return;
  throw new Error(`the events ended without ${text}: ${received}`);
}

test("the tutorial's tests pass in vitest", async () => {
  const vitest = join(ROOT, 'node_modules/vitest/vitest.mjs');
  const cwd = createTutorialProject();
  const flags = ['--reporter=json', '--outputFile=report.json', '--testTimeout=60000'];
  const { status } = await startNode([vitest, 'run', ...flags], { cwd }).ended;
  expect({ status, ...JSON.parse(readFileSync(join(cwd, 'report.json'), 'utf8')) }).toMatchObject({
    status: 0,
    numPassedTests: 2,
  });
});

test('under `kvorum dev`, a claim waits across a restart, and its approval reaches the live query', async () => {
  const cwd = createTutorialProject();
  const first = await startDev(cwd);
  expect((await fetch(`${first.url}/claims`, { method: 'POST', body: '{' })).status).toBe(400);
  const created = await fetch(`${first.url}/claims`, { method: 'POST', body: TAXI });
  const { id } = (await created.json()) as { readonly id: string };
  first.dev.process.kill('SIGINT');
  expect(await first.dev.ended).toMatchObject({ status: 0 });

  const { url } = await startDev(cwd);
  expect(await shellIn(cwd)(TUTORIAL, 'collection query')).toMatch(
    new RegExp(`${id}.*Taxi[^]*\\n0\\n[^]*${id}`),
  );
  const live = await fetch(`${url}/claims/live`);
  expect((await fetch(`${url}/claims/${id}/approved`, { method: 'POST' })).status).toBe(202);
  await untilEvent(present(live.body ?? undefined, 'there is a body'), '"status":"approved"');
  expect((await fetch(`${url}/claims/${id}/rejected`, { method: 'POST' })).status).toBe(409);
});

/** Lets a claim wait under the tutorial's code, approves it under the code in `new`, and prints its status. */
const DEPLOYMENT = `
import { memoryStore } from 'kvorum/testing';
import * as before from './expenses.js';
import { claims } from './model.js';
import * as after from './new/expenses.js';
const store = memoryStore({ time: 'virtual' });
const worker = before.startWorker(store);
const { id } = await before.submit(store, ${TAXI});
await store.runDueJobs();
await worker.close();
after.startWorker(store);
const isAccepted = await after.decide(store, id, 'approved');
await store.runDueJobs();
console.log(isAccepted, (await store.collection(claims).get(id)).status);
await store.close();`;

test.each([
  ['is not settled if a step is added without', 'true', 'true waiting\n'],
  ['is settled if a step is added with', 'run.version >= 2', 'true approved\n'],
])('a waiting claim %s the guard of the tutorial', async (_, guard, stdout) => {
  const cwd = createTutorialProject();
  const block = codeBlocks(TUTORIAL).find(({ text }) => text.startsWith('if (run.version >= 2)'));
  const step = present(block, 'the tutorial adds a step').text.replace('run.version >= 2', guard);
  const edit = (file: string, before: string, added: string): void =>
    writeFileSync(
      join(cwd, 'new', file),
      readFileSync(join(cwd, file), 'utf8').replace(before, added + before),
    );
  mkdirSync(join(cwd, 'new'));
  edit('model.js', 'signals:', 'version: 2, ');
  edit('expenses.js', 'const status =', step);
  writeFileSync(join(cwd, 'deployment.js'), DEPLOYMENT);
  expect(await startNode(['deployment.js'], { cwd }).ended).toMatchObject({ status: 0, stdout });
});

test('at shutdown, the server closes live queries, and completes other requests', async () => {
  const [{ cluster }, [port]] = [await setUp(1), await freePorts(1)];
  // With a handler, the process has no deadline for its exit, which a slow host could miss.
  const handler = "--import=data:text/javascript,process.on('SIGTERM',()=>{})";
  const server = startNode([handler, 'server.js'], {
    cwd: createTutorialProject(),
    endpoints: cluster.endpoints,
    env: { HOST: '127.0.0.1', PORT: String(port) },
  });
  await until('the server', () => server.stdout().includes('Expenses: '));
  const url = `http://127.0.0.1:${port}/claims`;
  const live = await fetch(`${url}/live`);
  const slow = plainRequest(url, { method: 'POST', agent: false, headers: { expect: '100-continue' } });
  const responded = once(slow, 'response');
  await once(slow, 'continue');
  server.process.kill('SIGTERM');
  await expect(live.text()).rejects.toThrow('terminated');
  slow.end(TAXI);
  expect(await responded).toMatchObject([{ statusCode: 201 }]);
  expect(await server.ended).toMatchObject({ status: 0 });
});

test('on three hosts with TLS and RBAC, the application has least privilege, and survives a lost host', async () => {
  const cwd = createTutorialProject();
  const ports = await freePorts(9);
  const nodes = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);
  const [gateways, services] = [ports.slice(3, 6), ports.slice(6)];
  const access = { KVORUM_ENDPOINTS: nodes.join(','), KVORUM_CA: 'kvorum-site/ca.pem' };
  const type = shellIn(cwd, access);
  await type(DEPLOY, '--hosts this', (lines) =>
    lines.replace(/^export .*\n|^for [^]*/gm, '').replace('--hosts this', `--hosts ${nodes.join(',')}`),
  );
  const startHost = (node: string, at: number): Running => {
    cpSync(join(cwd, 'kvorum-site'), join(cwd, `host${at}`), { recursive: true });
    const listening = { KVORUM_GATEWAY_PORT: String(gateways[at]), KVORUM_RUN_PORT: String(services[at]) };
    const env = { ...listening, HOST: '127.0.0.1', KVORUM_GATEWAY_NOTICE: '0s', KVORUM_RUN_NOTICE: '0s' };
    return startParent(['up', '--config', `host${at}/kvorum.yaml`, '--host', node], { cwd, env });
  };
  const hosts = nodes.map(startHost);
  await until('authentication', () => hosts.every((host) => host.stderr().includes('authentication is on')));
  await type(DEPLOY, 'gateway apply');

  const ca = readFileSync(join(cwd, 'kvorum-site/ca.pem'));
  const send = (at: number, method: string, path: string, body = ''): Promise<IncomingMessage> =>
    until(`${method} ${path}`, async () => {
      const response = await new Promise<IncomingMessage | undefined>((resolve) => {
        const options = { host: '127.0.0.1', port: gateways[at], ca, method, path, agent: false };
        request(options, resolve)
          .on('error', () => resolve(undefined))
          .end(body);
      });
      // A gateway responds with an error until it has the route and an instance.
      return (response?.statusCode ?? 500) < 300 ? response : void response?.destroy();
    });
  const { id } = JSON.parse(await readAll(await send(0, 'POST', '/claims', TAXI)));
  expect(await type(DEPLOY, 'collection query')).toContain(id);

  const pem = join(cwd, 'host0/data/certificates/user-expenses.pem');
  await using client = connect(nodes, { tls: { ca, cert: pem, key: pem }, onConnection: () => undefined });
  const instance = { id: '1', address: '127.0.0.1', port: services[0] ?? 0, ttlMs: 1_000 };
  await client.kv.put('expenses/own', '');
  for (const call of [
    () => client.kv.get('other'),
    () => client.queue('other').send(''),
    () => client.collections.drop('expenses.claims'),
    () => client.registry.registerOnce({ ...instance, service: 'other' }),
  ])
    await expect(call()).rejects.toMatchObject({ code: 'DENIED' });

  hosts[0]?.process.kill('SIGTERM');
  await hosts[0]?.ended;
  const live = await send(1, 'GET', '/claims/live');
  (await send(2, 'POST', `/claims/${id}/approved`)).resume();
  await untilEvent(live, '"status":"approved"');
  const restarted = startHost(nodes[0] ?? '', 0);
  await until('a start under RBAC', () => restarted.stderr().includes('expenses is registered'));
  const output = [...hosts, restarted].map((host) => host.stderr()).join('');
  expect(output).not.toMatch(/^(expenses|gateway|alerts) .*DENIED/m);
});
