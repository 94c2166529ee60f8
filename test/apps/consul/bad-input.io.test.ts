import { afterAll, beforeAll, expect, test } from 'vitest';
import { indentJson } from '../../../src/apps/consul/http/consul-server.ts';
import { readExport } from '../../../src/apps/consul/keys/read-export.ts';
import { freePorts } from '../../support/free-ports.ts';
import { type ConsulAgent, ConsulFixture } from './consul-fixture.ts';

let fixture: ConsulFixture;
let agent: ConsulAgent;
beforeAll(async () => {
  fixture = await ConsulFixture.start();
});
afterAll(async () => {
  expect(fixture.bugs).toEqual([]);
  await fixture.close();
});

test('an agent reads `passing=false` as Consul does', async () => {
  agent = await fixture.agent();
  await agent.put('/v1/agent/service/register', { Name: 'web', Check: { TTL: '1m' } });
  await agent.until('/v1/health/service/web', (reply) => reply.body.length === 1);
  expect((await agent.request('/v1/health/service/web?passing=false')).body).toHaveLength(1);
  expect((await agent.request('/v1/health/service/web?passing')).body).toEqual([]);
  const refused = { status: 400, text: 'Invalid value for ?passing' };
  expect(await agent.request('/v1/health/service/web?passing=abc')).toMatchObject(refused);
});

test('an agent rejects bodies that are too large or too deeply nested, with the reason', async () => {
  agent = await fixture.agent();
  expect(await agent.put('/v1/kv/big', 'v'.repeat(3_000_000))).toMatchObject({ status: 413 });
  const deep = `${'{"a":'.repeat(50_000)}1${'}'.repeat(50_000)}`;
  const refused = { status: 400, text: 'Request decode failed: the body is nested more than 32 levels deep' };
  expect(await agent.put('/v1/agent/service/register', deep)).toMatchObject(refused);
});

test('a put with an empty `acquire`, `release` or `cas` is rejected, and writes no key', async () => {
  agent = await fixture.agent();
  for (const flag of ['acquire', 'release', 'cas'])
    expect(await agent.put(`/v1/kv/lock?${flag}=`, 'mine')).toMatchObject({ status: 400 });
  expect(await agent.request('/v1/kv/lock')).toMatchObject({ status: 404 });
});

test('a service stays unchanged if its new definition is rejected', async () => {
  agent = await fixture.agent();
  await agent.put('/v1/agent/service/register', { Name: 'api', Tags: ['good'] });
  const wrong = { Name: 'api', Tags: ['x'.repeat(5_000)] };
  expect(await agent.put('/v1/agent/service/register', wrong)).toMatchObject({ status: 400 });
  expect((await agent.request('/v1/agent/service/api')).body).toMatchObject({ Tags: ['good'] });
});

test('a service that registers again keeps the checks that were added to it', async () => {
  agent = await fixture.agent();
  const ids = async (): Promise<readonly string[]> =>
    Object.keys((await agent.request('/v1/agent/checks')).body);
  await agent.put('/v1/agent/service/register', { Name: 'db' });
  await agent.put('/v1/agent/check/register', { Name: 'disk', ServiceID: 'db', TTL: '1m' });
  await agent.put('/v1/agent/service/register', { Name: 'db', Check: { TTL: '1m' } });
  expect(await ids()).toEqual(['disk', 'service:db']);
  await agent.put('/v1/agent/service/register?replace-existing-checks', { Name: 'db' });
  expect(await ids()).toEqual([]);
});

test('a check that belongs to no service accepts heartbeats', async () => {
  agent = await fixture.agent();
  await agent.put('/v1/agent/check/register', { Name: 'memory', TTL: '1m' });
  expect(await agent.put('/v1/agent/check/pass/memory')).toMatchObject({ status: 200 });
  const shown = { memory: { Status: 'passing', ServiceID: '' } };
  expect((await agent.request('/v1/agent/checks')).body).toMatchObject(shown);
});

test('a service cannot register under the name `consul`, which is reserved for the agents', async () => {
  agent = await fixture.agent();
  expect(await agent.put('/v1/agent/service/register', { Name: 'consul' })).toMatchObject({ status: 400 });
  const server = { Node: 'one', Address: '10.0.0.1', ServiceName: 'consul', ServicePort: 8300 };
  expect(readExport(JSON.stringify([server])).services).toEqual([]);
  const ofHost = { Node: { Node: 'one' }, Services: { consul: { ID: 'consul', Service: 'consul' } } };
  expect(readExport(JSON.stringify(ofHost)).services).toEqual([]);
});

/** Formats a key as `consul kv export` does. */
function exported(value: string): string {
  return JSON.stringify([{ key: 'a', flags: 0, value }]);
}

test('an export of keys whose values are not base64 is rejected', () => {
  expect(() => readExport(exported('hello world'))).toThrow('"value" must be in base64');
  expect(readExport(exported('aGVs\nbG8=')).keys.map(({ value }) => String(value))).toEqual(['hello']);
});

test('an agent indents its JSON if the request asks for `pretty`', async () => {
  agent = await fixture.agent();
  await agent.put('/v1/kv/a%22%7B%2C?flags=18446744073709551615', '');
  const { text, body } = await agent.request('/v1/kv/a%22%7B%2C?pretty');
  expect(text).toContain('\n        "Flags": 18446744073709551615\n    }\n]\n');
  expect(body).toMatchObject([{ Key: 'a"{,' }]);
  expect(indentJson('{"a":[],"b":[1,{}]}')).toBe(
    '{\n    "a": [],\n    "b": [\n        1,\n        {}\n    ]\n}\n',
  );
});

test('a named check accepts heartbeats under the id that Consul gives it', async () => {
  agent = await fixture.agent();
  await agent.put('/v1/agent/service/register', { Name: 'beat', Check: { Name: 'Alive', TTL: '1m' } });
  expect(await agent.put('/v1/agent/check/pass/service:beat')).toMatchObject({ status: 200 });
  expect((await agent.request('/v1/agent/checks')).body).toMatchObject({ 'service:beat': { Name: 'Alive' } });
});

test('a new critical service shows the reason, and its maintenance is listed once', async () => {
  agent = await fixture.agent();
  const [port] = await freePorts(1);
  const check = { TCP: `127.0.0.1:${port}`, Interval: '1m' };
  await agent.put('/v1/agent/service/register', { Name: 'dead', Check: check });
  await agent.until('/v1/health/checks/dead', ({ body }) => body[0]?.Output.includes('ECONNREFUSED'));
  await agent.put('/v1/agent/service/maintenance/dead?enable=true&reason=repair');
  const { body } = await agent.until('/v1/health/checks/dead', ({ text }) => text.includes('"repair"'));
  expect(body).toMatchObject([{ Output: 'repair' }, { CheckID: 'service:dead' }]);
});

test('a definition in Windows-1252 is rejected, but a check that reports in it still passes', async () => {
  agent = await fixture.agent();
  const send = (path: string, body: object): Promise<Response> =>
    fetch(new URL(path, agent.server.url), {
      method: 'PUT',
      body: Buffer.from(JSON.stringify(body), 'latin1'),
    });
  const refused = await send('/v1/agent/service/register', { Name: 'sizes', Tags: ['größe'] });
  expect([refused.status, await refused.text()]).toEqual([
    400,
    'Request decode failed: the body is not UTF-8',
  ]);
  await agent.put('/v1/agent/service/register', { Name: 'sizes', Check: { CheckID: 'size', TTL: '1m' } });
  expect((await send('/v1/agent/check/update/size', { Status: 'passing', Output: 'größe' })).status).toBe(
    200,
  );
});

test('the health as plain text and the label for Prometheus name a warning and maintenance mode', async () => {
  agent = await fixture.agent();
  await agent.put('/v1/agent/service/register', {
    Name: 'mail',
    Port: 25,
    Check: { TTL: '1m', Status: 'warning' },
  });
  const expectHealth = async (text: string, status: number): Promise<void> => {
    for (const path of ['name/mail', 'id/mail']) {
      const reply = await agent.request(`/v1/agent/health/service/${path}`, {
        headers: { accept: 'text/plain' },
      });
      expect(reply).toMatchObject({ status, text });
    }
    await agent.until(
      '/sd/prometheus?service=mail',
      ({ body }) => body[0]?.labels['__meta_consul_health'] === text,
    );
  };
  await expectHealth('warning', 429);
  await agent.put('/v1/agent/service/maintenance/mail?enable=true');
  await expectHealth('maintenance', 503);
});

test('a null in `Meta` is empty text, as in Consul', async () => {
  agent = await fixture.agent();
  await agent.put('/v1/agent/service/register', { Name: 'nulls', Meta: { zone: null } });
  expect((await agent.request('/v1/agent/service/nulls')).body.Meta).toEqual({ zone: '' });
});
