import { Resolver } from 'node:dns/promises';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { clientOf } from '../../client/fixture.ts';
import { tokenOf } from '../../node/guarded-cluster.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { type ConsulAgent, ConsulFixture } from './consul-fixture.ts';

const ROOT = { 'x-consul-token': tokenOf('root') };

/** Starts an agent, and waits for its copy. Anonymous callers may see `web`, but not `secret`. */
async function setUp(nodes: number) {
  const fixture = await ConsulFixture.guarded({}, nodes);
  onTestFinished(() => fixture.close());
  const { auth, registry } = fixture.client;
  await auth.addRole('public', { read: ['registry:web'] });
  await auth.addUser('anonymous', { roles: ['public'] });
  for (const service of ['web', 'secret'])
    await registry.registerOnce({ service, address: '127.0.0.1', port: 1, ttlMs: 600_000 });
  const directory = temporaryDirectory();
  const start = async (token = tokenOf('root'), own = directory): Promise<ConsulAgent> => {
    const [port = 0] = await freePorts(1);
    const client = clientOf([fixture.cluster.address(1)], {
      token,
      timeoutMs: 5_000,
      onConnection: () => undefined,
    });
    return fixture.agent({ client, directory: own, dns: { hostPort: { address: '127.0.0.1', port } } });
  };
  const agent = await start();
  const file = `${directory}/catalog.json`;
  await until('the copy', async () => (await readFile(file, 'utf8').catch(() => '')).includes('"web"'));
  return { fixture, agent, start, file };
}

function resolve({ server }: ConsulAgent, service: string): Promise<string> {
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${server.dns?.port}`]);
  return resolver.resolve4(`${service}.service.consul`).then(String, ({ code }: { code: string }) => code);
}

test('an agent restarts from its copy, fails where that has no answer, and keeps sessions', async () => {
  const { fixture, agent, start, file } = await setUp(1);
  const hidden = {
    Node: 'far',
    Address: '127.0.0.1',
    Service: { Service: 'secret' },
    Check: { CheckID: 'up', Name: 'up', Status: 'passing' },
  };
  const other = await fixture.agent({ node: 'two' });
  await other.put('/v1/catalog/register', hidden, ROOT);
  const session = await until(
    'a session',
    async () =>
      (await agent.put('/v1/session/create', { Node: 'far', Checks: ['up'], TTL: '600s' }, ROOT)).body as
        | { ID: string }
        | undefined,
  );
  await fixture.cluster.stop(1);
  expect(await resolve(agent, 'web')).toBe('127.0.0.1');
  await agent.stop();
  expect(readFileSync(file, 'utf8')).not.toContain('secret');

  const [again, empty] = await Promise.all([start(), start(undefined, temporaryDirectory())]);
  expect(await Promise.all([resolve(again, 'web'), resolve(again, 'secret'), resolve(empty, 'web')])).toEqual(
    ['127.0.0.1', 'ESERVFAIL', 'ESERVFAIL'],
  );
  expect((await again.request('/v1/catalog/services')).body).toEqual({ web: [] });
  const failed = await Promise.all([
    ...['secret', 'web?tag=none', 'web?ns=team', 'web?max_stale=1s'].map((path) =>
      again.request(`/v1/health/service/${path}`),
    ),
    again.request('/v1/health/service/web', { headers: ROOT }),
    again.put('/v1/catalog/deregister', { Node: 'far' }),
    empty.request('/v1/catalog/services'),
  ]);
  expect(failed.filter(({ status }) => status !== 500)).toEqual([]);

  await fixture.cluster.startNode(1);
  await until(
    'the whole catalog',
    async () => (await again.request('/v1/health/service/secret', { headers: ROOT })).status === 200,
  );
  expect(await resolve(again, 'secret')).toBe('ENOTFOUND');
  expect((await again.request(`/v1/session/info/${session.ID}`, { headers: ROOT })).body).toHaveLength(1);
  expect(fixture.bugs).toEqual([]);
});

test.each(['permission', 'role', 'token', 'clusterId', 'clusterNumber'])(
  'a node without a quorum overrides the copy: %s',
  async (cause) => {
    const { fixture, agent, start, file } = await setUp(2);
    await agent.stop();
    if (cause === 'permission') await fixture.client.auth.setRole('public', { read: ['registry:other'] });
    if (cause === 'role') await fixture.client.auth.revoke('anonymous', 'public');
    if (cause.startsWith('cluster'))
      writeFileSync(
        file,
        JSON.stringify({ ...(JSON.parse(readFileSync(file, 'utf8')) as object), [cause]: 7 }),
      );
    await fixture.client.kv.get('applied', { from: 1 });
    await fixture.cluster.stop(2);
    const again = await start(cause === 'token' ? tokenOf('nobody') : undefined);
    if (cause !== 'permission')
      await until('the report', () => fixture.notes.some((note) => note.includes('is not used')));
    await until('the refusal', async () => (await resolve(again, 'web')) === 'ESERVFAIL');
    expect((await again.request('/v1/health/service/web')).status).toBe(cause === 'permission' ? 403 : 500);
    await fixture.cluster.startNode(2);
  },
);

test('an agent that cannot write its copy reports that, and keeps serving', async () => {
  const { fixture, start } = await setUp(1);
  const directory = temporaryDirectory();
  mkdirSync(`${directory}/catalog.json`);
  const agent = await start(undefined, directory);
  await until('the report', () => fixture.notes.some((note) => note.includes('catalog was not saved')));
  expect(await resolve(agent, 'web')).toBe('127.0.0.1');
});
