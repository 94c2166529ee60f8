import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import Consul from 'consul';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ConsulFixture } from '../../../apps/consul/consul-fixture.ts';
import { runPython } from './run-python.ts';

let fixture: ConsulFixture;
beforeAll(async () => {
  fixture = await ConsulFixture.start();
});
afterAll(async () => {
  expect(fixture.bugs).toEqual([]);
  await fixture.close();
});

const DNS = { hostPort: { address: '127.0.0.1', port: 0 } };

test('the npm package consul registers, watches, locks and reads keys', async () => {
  const agent = await fixture.agent();
  const { hostname: host, port } = new URL(agent.server.url);
  const consul = new Consul({ host, port: Number(port) });
  const watch = consul.watch({
    method: consul.health.service,
    options: { service: 'api', passing: true } as never,
  });
  const seen = new Promise<unknown>((resolve, reject) => {
    watch.on('change', (data: readonly unknown[]) => data.length > 0 && resolve(data));
    watch.on('error', reject);
  });
  await consul.agent.service.register({ name: 'api', port: 80, check: { ttl: '10s' } } as never);
  await consul.agent.check.pass('service:api');
  expect(await seen).toMatchObject([{ Service: { Service: 'api', Port: 80 } }]);
  watch.end();
  const { ID } = await consul.session.create({ ttl: '10s' });
  expect(await consul.kv.set({ key: 'lock', value: 'mine', acquire: ID } as never)).toBe(true);
  expect(await consul.kv.get('lock')).toMatchObject({ Value: 'mine', Session: ID });
  await consul.session.destroy(ID);
  expect(await consul.kv.keys('')).toContain('lock');
  await consul.agent.service.deregister('api');
  expect(await consul.agent.services()).toEqual({});
});

const PYTHON = `
import consul, sys
c = consul.Consul(host='127.0.0.1', port=int(sys.argv[1]))
c.agent.service.register('web', service_id='web:1', port=8000, tags=['a'], check=consul.Check.ttl('10s'))
assert c.agent.check.ttl_pass('service:web:1')
index = None
for _ in range(50):
    index, nodes = c.health.service('web', passing=True, index=index, wait='1s')
    if nodes: break
assert nodes[0]['Service']['ID'] == 'web:1', nodes
index, services = c.catalog.services()
assert services['web'] == ['a'], services
assert c.kv.put('a/b', 'x', flags=7)
index, found = c.kv.get('a/b')
assert found['Value'] == b'x' and found['Flags'] == 7, found
assert c.kv.get('a/', keys=True)[1] == ['a/b']
assert not c.kv.put('a/b', 'y', cas=1)
session = c.session.create(name='s', ttl=10, lock_delay=0)
assert c.kv.put('held', 'me', acquire=session)
assert c.kv.get('held')[1]['Session'] == session
assert c.session.renew(session)['ID'] == session
assert c.session.destroy(session)
assert c.kv.delete('a/', recurse=True)
# This release asks by GET, which Consul has refused since its release 1.0.
assert not c.agent.service.deregister('web:1')
assert c.catalog.deregister('one', service_id='web:1')
assert c.agent.self()['Member']['Name'] == 'one'
print('fine')
`;

test("Debian's python3-consul can make all of its calls", async () => {
  const agent = await fixture.agent();
  expect(await runPython(PYTHON, new URL(agent.server.url).port)).toBe('fine\n');
});

test('dig reads responses with and without EDNS, and over TCP', async () => {
  const agent = await fixture.agent({ dns: DNS });
  for (let port = 1; port <= 40; port++)
    await agent.put('/v1/agent/service/register', { Name: 'web', ID: `web:${port}`, Port: port });
  await agent.until('/v1/health/service/web', ({ body }) => body.length === 40);
  const { address = '', port = 0 } = agent.server.dns ?? {};
  const dig = async (...words: readonly string[]): Promise<string> => {
    const common = [`@${address}`, '-p', String(port), '+tries=1', '_web._tcp.service.consul', 'SRV'];
    return (await promisify(execFile)('dig', [...common, ...words])).stdout;
  };
  for (const words of [['+noedns'], ['+bufsize=4096'], ['+tcp']]) {
    const response = await dig(...words);
    expect(response).toContain('status: NOERROR');
    expect(response).toContain('ANSWER: 40');
    expect(response).not.toMatch(/bad packet|malformed|parse error/i);
  }
  expect(await dig('+noedns', '+ignore')).toMatch(/flags: qr aa tc/);
});
