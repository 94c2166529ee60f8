import { once } from 'node:events';
import { createServer as createPlainServer } from 'node:http';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { startStatusServer, type ConsulAgent, ConsulFixture } from './consul-fixture.ts';

let fixture: ConsulFixture;
beforeAll(async () => {
  fixture = await ConsulFixture.start();
});
afterAll(async () => {
  expect(fixture.bugs).toEqual([]);
  await fixture.close();
});

interface Check {
  readonly Status: string;
  readonly Output: string;
}

/** Waits until the check of a service has a status, and returns the check. */
async function untilStatus(agent: ConsulAgent, service: string, status: string): Promise<Check> {
  const { body } = await agent.until(
    `/v1/health/checks/${service}`,
    (reply) => reply.body[0]?.Status === status,
  );
  return body[0];
}

test('an instance becomes critical after the configured number of failed HTTP checks', async () => {
  const agent = await fixture.agent();
  let status = 200;
  let requests = 0;
  const port = await startStatusServer(() => {
    requests++;
    return status;
  });
  const Check = { HTTP: `http://127.0.0.1:${port}/`, Interval: '50ms', FailuresBeforeCritical: 2 };
  await agent.put('/v1/agent/service/register', { Name: 'follows', Check });
  expect((await untilStatus(agent, 'follows', 'passing')).Output).toContain('hello');
  status = 429;
  await untilStatus(agent, 'follows', 'warning');
  status = 500;
  const before = requests;
  expect((await untilStatus(agent, 'follows', 'critical')).Output).toContain('500');
  expect(requests - before).toBeGreaterThanOrEqual(2);
  expect((await agent.request('/v1/health/service/follows?passing')).body).toEqual([]);
});

test('checks may use gRPC, TCP or a TTL, and may run scripts if the operator allows it', async () => {
  const agent = await fixture.agent({ runsScripts: true });
  const grpc = createServer();
  grpc.on('stream', (stream: ServerHttp2Stream) => {
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    stream.end(Buffer.from([0, 0, 0, 0, 2, 8, 1]));
  });
  grpc.listen(0, '127.0.0.1');
  await once(grpc, 'listening');
  onTestFinished(() => void grpc.close());
  const { port } = grpc.address() as AddressInfo;
  const checks = {
    grpc: { GRPC: `127.0.0.1:${port}`, Interval: '1s' },
    tcp: { TCP: `127.0.0.1:${port}`, Interval: '1s' },
    script: { Args: ['sh', '-c', 'echo fine'], Interval: '1s' },
  };
  for (const [name, Check] of Object.entries(checks)) {
    expect((await agent.put('/v1/agent/service/register', { Name: name, Check })).status).toBe(200);
    await untilStatus(agent, name, 'passing');
  }
  await agent.put('/v1/agent/service/register', { Name: 'beats', Check: { TTL: '1h' } });
  await agent.request('/v1/agent/check/pass/service:beats?note=alive');
  expect(await untilStatus(agent, 'beats', 'passing')).toMatchObject({ Output: 'alive' });
  // A short TTL can expire before the test sees the check pass, so it has a service of its own.
  await agent.put('/v1/agent/service/register', { Name: 'stops', Check: { TTL: '200ms' } });
  await agent.request('/v1/agent/check/pass/service:stops');
  const expired = await agent.until('/v1/health/checks/stops', ({ text }) => text.includes('TTL expired'));
  expect(expired.body).toMatchObject([{ Status: 'critical', Output: 'TTL expired' }]);
  const careful = await fixture.agent({ node: 'careful' });
  const refused = await careful.put('/v1/agent/service/register', { Name: 'x', Check: checks.script });
  expect(refused).toMatchObject({ status: 400, text: expect.stringContaining('Scripts are disabled') });
});

test('an agent that restarts registers its services again, and two agents may use the same service id', async () => {
  const directory = temporaryDirectory();
  const first = await fixture.agent({ node: 'first', directory });
  const other = await fixture.agent({ node: 'other' });
  const definition = { ID: 'same', Name: 'twice', Port: 80 };
  await first.put('/v1/agent/service/register', definition);
  await other.put('/v1/agent/service/register', definition);
  await other.until('/v1/health/service/twice?passing', ({ body }) => body.length === 2);
  await first.put('/v1/agent/service/maintenance/same?enable=true&reason=new%20disk');
  await other.until('/v1/health/service/twice?passing', ({ body }) => body.length === 1);
  await first.stop();
  const again = await fixture.agent({ node: 'first', directory });
  const { body } = await again.request('/v1/agent/checks');
  expect(body['_service_maintenance:same']).toMatchObject({ Output: 'new disk' });
  await again.put('/v1/agent/service/maintenance/same?enable=false');
  await other.until('/v1/health/service/twice?passing', (reply) => reply.body.length === 2);
});

test('an HTTP check sends the configured Host header', async () => {
  const agent = await fixture.agent();
  const server = createPlainServer(({ headers }, response) => {
    response.writeHead(headers.host === 'shop.example.com' ? 200 : 404).end();
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const Check = {
    HTTP: `http://127.0.0.1:${port}/`,
    Header: { Host: ['shop.example.com'] },
    Interval: '50ms',
  };
  await agent.put('/v1/agent/service/register', { Name: 'sites', Check });
  expect((await untilStatus(agent, 'sites', 'passing')).Output).toContain('200');
});

test('if two instances use the same check id, the last one owns the check and both are passing', async () => {
  const agent = await fixture.agent();
  for (const ID of ['one', 'two']) {
    const Check = { CheckID: 'alive', TTL: '1m' };
    await agent.put('/v1/agent/service/register', { ID, Name: 'twins', Check });
    expect((await agent.put('/v1/agent/check/pass/alive')).status).toBe(200);
  }
  const { body } = await agent.until('/v1/health/service/twins?passing', (reply) => reply.body.length === 2);
  const owners = body.map((each: { readonly Checks: readonly { readonly ServiceID: string }[] }) =>
    each.Checks.filter(({ ServiceID }) => ServiceID !== '').map(({ ServiceID }) => ServiceID),
  );
  expect(owners).toEqual([[], ['two']]);
});

test('services of two external hosts keep their own checks, even with the same check id', async () => {
  const agent = await fixture.agent();
  for (const Node of ['far-1', 'far-2']) {
    const Check = { CheckID: 'alive', Status: 'critical', ServiceID: 'far' };
    const Service = { ID: 'far', Service: 'far', Port: 80 };
    const sent = await agent.put('/v1/catalog/register', { Node, Address: '10.0.0.1', Service, Check });
    expect(sent.status).toBe(200);
  }
  await agent.until('/v1/health/service/far', (reply) => reply.body.length === 2);
  expect((await agent.request('/v1/health/service/far?passing')).body).toEqual([]);
});
