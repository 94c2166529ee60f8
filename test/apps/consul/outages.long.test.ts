import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { tokenOf } from '../../node/guarded-cluster.ts';
import { ConsulFixture, type Reply } from './consul-fixture.ts';

const sourceOf = ({ status, headers }: Reply): string =>
  [
    status,
    ...['x-consul-effective-consistency', 'x-consul-knownleader', 'x-cache'].flatMap(
      (name) => headers.get(name) ?? [],
    ),
  ].join(' ');

test('without a quorum, stale reads are authorized and served, others fail, and the headers say so', async () => {
  const fixture = await ConsulFixture.guarded(
    { other: [{ machine: 'kv', may: 'read', from: 'x', to: 'y' }] },
    3,
  );
  const { cluster } = fixture;
  const client = connect(
    cluster.members.map(({ address }) => address),
    { token: tokenOf('root'), timeoutMs: 8_000 },
  );
  onTestFinished(() => client.close().then(() => fixture.close()));
  const agent = await fixture.agent({ client });
  const headers = { 'x-consul-token': tokenOf('root') };
  const read = async (path: string, more = {}) =>
    sourceOf(await agent.request(`/v1/${path}`, { headers: { ...headers, ...more } }));
  await agent.put('/v1/kv/cached', '1', headers);
  expect(await read('kv/cached')).toBe('200 leader true');
  expect(await read('catalog/nodes?consistent')).toBe('200 consistent true');
  expect(await read('catalog/nodes?cached', { 'cache-control': 'max-age=0' })).toBe('200 leader true MISS');
  const leader = await cluster.leader();
  const [left, other] = cluster.members.filter(({ id }) => id !== leader);
  await client.kv.get('cached', { from: left!.id });
  await Promise.all([cluster.stop(leader), cluster.stop(other!.id)]);
  const lost = await agent.until(
    '/v1/agent/self',
    (reply) => reply.headers.get('x-consul-knownleader') === 'false',
  );
  expect(Number(lost.headers.get('x-consul-lastcontact'))).toBeGreaterThanOrEqual(3_000);
  const served = [
    'kv/cached?stale',
    'kv/c?keys&stale&index=1&wait=1ms',
    'kv/cached?max_stale=1h',
    'session/list?stale',
    'event/list?stale',
    'status/peers?stale',
    'catalog/nodes',
  ];
  for (const path of served) expect([path, await read(path)]).toEqual([path, '200 stale false']);
  expect(await read('kv/cached?stale', { 'x-consul-token': tokenOf('other') })).toBe('403 false');
  const { body } = await agent.put('/v1/txn?stale', [{ KV: { Verb: 'get-tree', Key: 'c' } }], headers);
  expect(body).toMatchObject({ Results: [{ KV: { Key: 'cached' } }], KnownLeader: false });
  const failing = [
    'kv/cached',
    'kv/cached?max_stale=1s',
    'catalog/nodes?consistent',
    'health/state/any?max_stale=1s',
  ];
  const fallback = read('catalog/nodes?cached', { 'cache-control': 'max-age=1, stale-if-error=3600' });
  expect(await Promise.all(failing.map((path) => read(path)))).toEqual(failing.map(() => '500 false'));
  expect(await fallback).toBe('200 stale false HIT');
});

test('sessions with serfHealth are invalidated with their agent, and no others', async () => {
  const fixture = await ConsulFixture.start();
  onTestFinished(() => fixture.close());
  const [one, two] = [await fixture.agent(), await fixture.agent({ node: 'two' })];
  await two.put('/v1/session/create', { TTL: '1h', Name: 'kept' });
  for (const fields of [
    { Name: 'kept', Checks: [] },
    { Name: 'kept', NodeChecks: [] },
    {},
    { Checks: ['serfHealth'] },
  ])
    expect((await one.put('/v1/session/create', { TTL: '1h', ...fields })).status).toBe(200);
  await one.stop();
  const { body } = await two.until('/v1/session/list', ({ text }) => !text.includes('"Name":""'));
  expect(body).toHaveLength(3);
});
