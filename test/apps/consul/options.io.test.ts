import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { tokenOf } from '../../node/guarded-cluster.ts';
import { cases } from '../../support/cases.ts';
import { ConsulFixture } from './consul-fixture.ts';

async function start(starting = ConsulFixture.start()) {
  const fixture = await starting;
  onTestFinished(async () => {
    await fixture.close();
    expect(fixture.bugs).toEqual([]);
  });
  const one = await fixture.agent();
  const two = await fixture.agent({ node: 'two', sharedScopes: { namespace: ['shared'] } });
  return { fixture, one, two };
}

test('only the first name that is put under reaches the data, wherever a request carries it', async () => {
  const { fixture, one } = await start();
  const step = fc.tuple(fc.boolean(), fc.constantFrom('', 'default', '*', 'a', 'b'), fc.nat(3));
  await fc.assert(
    fc.property(fc.constantFrom('namespace', 'partition'), fc.array(step), async (kind, steps) => {
      await fixture.client.kv.deletePrefix('.consul/scope/');
      await one.until('/v1/catalog/nodes?ns=c&partition=c', ({ status }) => status === 200);
      let recorded: string | undefined;
      for (const [isPut, name, carrier] of steps) {
        const method = isPut ? 'PUT' : 'DELETE';
        const { status } = await [
          () => one.request(`/v1/kv/k?recurse&${kind.replace('namespace', 'ns')}=${name}`, { method }),
          () => one.request('/v1/kv/k', { method, headers: { [`x-consul-${kind}`]: name } }),
          () =>
            one.put('/v1/txn', [
              { KV: { ...(isPut ? { Verb: 'set', Key: 'k' } : { Verb: 'delete-tree' }), [kind]: name } },
            ]),
          () =>
            isPut
              ? one.put('/v1/agent/service/register', { Name: 'web', Check: { TTL: '1h', [kind]: name } })
              : one.put('/v1/catalog/deregister', { Node: 'far', [kind]: name }),
        ][carrier]!();
        const isNamed = name === 'a' || name === 'b';
        if (isNamed && isPut) recorded ??= name;
        expect(status).toBe(!isNamed || name === recorded ? 200 : 400);
      }
    }),
    { numRuns: cases(60) },
  );
});

test('a denied put records no name, a flag admits further ones, and peers are refused', async () => {
  const { one, two } = await start(ConsulFixture.guarded({}));
  const root = { 'x-consul-token': tokenOf('root') };
  const replies = [
    await one.put('/v1/kv/k?ns=denied', ''),
    await one.put('/v1/kv/k?ns=production', '', root),
    await one.put('/v1/kv/k?ns=shared', '', root),
    await two.put('/v1/kv/k?ns=shared', '', root),
    await one.request('/v1/kv/k?ns=shared', { headers: root }),
    await one.request('/v1/health/service/web?peer=east', { headers: root }),
    await one.put('/v1/catalog/deregister', { Node: 'far', Datacenter: 'dc2' }, root),
    await one.put(
      '/v1/catalog/deregister?peer=&dc=',
      { Node: 'far', Datacenter: '', PeerName: '', Unknown: 1 },
      root,
    ),
  ];
  expect(replies.map(({ status }) => status)).toEqual([403, 200, 400, 200, 400, 400, 500, 200]);
});

test('a catalog write keeps the checks that another agent holds', async () => {
  const { one, two } = await start();
  await one.put('/v1/agent/service/register', { Name: 'redis', Check: { TTL: '1h' } });
  const far = { Node: 'far', Address: '127.0.0.1', Service: { Service: 'redis' } };
  const Check = {
    CheckID: 'told',
    Status: 'critical',
    ServiceID: 'redis',
    Output: 'down',
    Definition: { Interval: '5s' },
  };
  await one.put('/v1/catalog/register', { ...far, Check });
  await two.until('/v1/health/checks/redis', ({ body }) => body.length === 2);
  expect((await two.put('/v1/catalog/register', { ...far, Node: 'one' })).status).toBe(409);
  expect((await two.put('/v1/catalog/deregister', { Node: 'far', CheckID: 'told' })).status).toBe(409);
  await two.put('/v1/catalog/register', { ...far, Service: { Service: 'redis', Tags: ['new'] } });
  const { body } = await two.until('/v1/health/checks/redis?near=one', ({ text }) => text.includes('"new"'));
  expect(body).toMatchObject([{ CheckID: 'service:redis' }, Check]);
});

test('options are honoured or warned of', async () => {
  const { fixture, one, two } = await start();
  const stored = { SocketPath: '/run/web', Locality: { Region: 'eu', Zone: 'a' } };
  const plain = await one.put('/v1/agent/service/register', {
    Name: 'web',
    ...stored,
    Connect: { Native: false },
    Proxy: { Expose: {} },
  });
  const meshed = await one.put('/v1/agent/service/register', {
    Name: 'mesh',
    Connect: { SidecarService: {} },
  });
  expect([plain, meshed].map(({ headers }) => headers.has('warning'))).toEqual([false, true]);
  expect(fixture.notes).toEqual([expect.stringContaining('no service mesh')]);
  expect((await two.until('/v1/health/service/web', ({ body }) => body.length === 1)).body).toMatchObject([
    { Service: stored },
  ]);
  const { body: nodes } = await two.until('/v1/catalog/nodes?near=_agent', ({ body }) => body.length === 2);
  expect((await two.request(`/v1/catalog/node/${nodes[0].ID}`)).body.Node.Node).toBe('two');
  for (const name of ['one', 'two']) await one.put(`/v1/event/fire/${name}`);
  for (const path of ['agent/members', 'event/list'])
    expect((await two.request(`/v1/${path}?filter=Name==two`)).body).toMatchObject([{ Name: 'two' }]);
});

test('a session is invalidated by a short failure of its check, at any agent, and with its host', async () => {
  const { one, two } = await start();
  await one.put('/v1/agent/check/register', { Name: 'disk', TTL: '1h', Status: 'passing' });
  await two.until('/v1/health/node/one', ({ text }) => text.includes('disk'));
  const create = async (agent: typeof one, Checks: readonly string[]) =>
    (await agent.put('/v1/session/create', { Node: 'one', TTL: '1h', Checks })).status;
  expect([await create(one, ['disk']), await create(two, ['disk']), await create(two, [])]).toEqual([
    200, 200, 200,
  ]);
  await one.put('/v1/agent/check/fail/disk');
  await two.until('/v1/health/state/critical', ({ body }) => body.length === 1);
  await one.put('/v1/agent/check/pass/disk');
  await two.until('/v1/session/list', ({ body }) => body.length === 1);
  await two.put('/v1/catalog/deregister', { Node: 'one' });
  await two.until('/v1/session/list', ({ body }) => body.length === 0);
});
