import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { CallerPermissions } from '../../../src/apps/consul/http/caller-permissions.ts';
import { connect } from '../../../src/client/client.ts';
import { tokenOf } from '../../node/guarded-cluster.ts';
import { ConsulFixture } from './consul-fixture.ts';

let fixture: ConsulFixture;
beforeAll(async () => {
  fixture = await ConsulFixture.guarded({
    ann: (['read', 'write'] as const).flatMap((may) => [
      { machine: 'registry', may, from: 'web', to: 'wec' },
      { machine: 'kv', may, from: 'shop/', to: 'shop0' },
    ]),
  });
});
afterAll(async () => {
  expect(fixture.bugs).toEqual([]);
  await fixture.close();
});

test('callers see and change what their tokens allow', async () => {
  const agent = await fixture.agent({ dns: { hostPort: { address: '127.0.0.1', port: 0 } } });
  const ann = { 'x-consul-token': tokenOf('ann') };
  const root = { authorization: `Bearer ${tokenOf('root')}` };
  const define = (Name: string, headers: Readonly<Record<string, string>>): Promise<number> =>
    agent.put('/v1/agent/service/register', { Name, Port: 1 }, headers).then(({ status }) => status);
  expect(await define('web', {})).toBe(403);
  expect(await define('web', ann)).toBe(200);
  expect(await define('db', ann)).toBe(403);
  expect(await define('db', root)).toBe(200);
  const services = async (headers: Readonly<Record<string, string>>): Promise<readonly string[]> =>
    Object.keys((await agent.request('/v1/catalog/services', { headers })).body as object);
  await expect.poll(() => services(root)).toEqual(['consul', 'db', 'web']);
  expect(await services(ann)).toEqual(['web']);
  expect(await services({})).toEqual([]);
  expect(await agent.request('/v1/health/service/db', { headers: ann })).toMatchObject({
    status: 403,
    text: expect.stringContaining('Permission denied'),
  });
  expect((await agent.put('/v1/kv/shop/a', 'x', ann)).body).toBe(true);
  expect((await agent.put('/v1/kv/else', 'x', ann)).status).toBe(403);
  expect((await agent.request('/v1/kv/?recurse', { headers: ann })).status).toBe(403);
  expect((await agent.request('/v1/kv/shop/?recurse', { headers: ann })).body).toHaveLength(1);
  expect((await agent.put('/v1/session/create', {}, ann)).status).toBe(403);
});

test('more simultaneous tokens than the pool keeps all get their decision', async () => {
  const { auth } = fixture.client;
  const tokens = await Promise.all(
    Array.from({ length: 120 }, async (_, at) => {
      await auth.addUser(`user${at}`, { roles: ['ann'] });
      return ((await auth.createToken(`user${at}`)) as { token: string }).token;
    }),
  );
  const permissions = new CallerPermissions({
    agentClient: fixture.client,
    connect: (token) => connect(fixture.cluster.address(1), { token, timeoutMs: 60_000 }),
  });
  onTestFinished(() => permissions.close());
  const decisions = await Promise.all(
    tokens.map((token) => permissions.mayUseKeys(token, 'read', { key: 'shop/a' })),
  );
  expect(new Set(decisions)).toEqual(new Set([true]));
});
