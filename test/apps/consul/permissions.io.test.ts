import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { ConsulFixture } from './consul-fixture.ts';

test('an agent needs few permissions, and its callers do not inherit them', async () => {
  const fixture = await ConsulFixture.start();
  onTestFinished(() => fixture.close());
  const { auth } = fixture.client;
  // The manual lists these permissions.
  const keys = ['kv:.consul/', 'kv:app/'];
  const permissions = {
    read: [...keys, 'cluster:members'],
    write: [...keys, 'registry'],
    roles: ['service'],
  };
  await auth.addRole('consul-agent', permissions);
  await auth.addUser('agent', { roles: ['consul-agent'] });
  await auth.addUser('ann', { password: 'open sesame', roles: ['admin'] });
  const made = await auth.createToken('agent');
  if (made.kind === 'refused') throw new Error(made.message);
  expect(await auth.setMode('on')).toEqual({ kind: 'done' });
  const client = connect(fixture.cluster.address(1), { token: made.token, timeoutMs: 60_000 });
  onTestFinished(() => client.close());
  const agent = await fixture.agent({ client });

  const own = { 'x-consul-token': made.token };
  const check = { Name: 'memory', TTL: '1m' };
  expect(await agent.put('/v1/agent/check/register', check)).toMatchObject({ status: 403 });
  expect(await agent.put('/v1/agent/check/register', check, own)).toMatchObject({ status: 200 });
  expect(await agent.put('/v1/kv/app/a', '1')).toMatchObject({ status: 403 });
  expect(await agent.put('/v1/kv/app/a', '1', own)).toMatchObject({ status: 200 });
  for (const query of ['a?stale', 'a?index=1&wait=1ms', '?recurse&stale'])
    expect(await agent.request(`/v1/kv/app/${query}`, { headers: own })).toMatchObject({ status: 200 });
  expect(await agent.put('/v1/session/create', { TTL: '15s' }, own)).toMatchObject({ status: 200 });
  expect(await agent.put('/v1/agent/service/register', { Name: 'web' }, own)).toMatchObject({ status: 200 });
  expect(await agent.request('/v1/status/leader')).toMatchObject({ status: 200 });
  for (const path of ['/v1/agent/members', '/v1/agent/checks'])
    expect(Object.keys((await agent.request(path)).body)).toEqual([]);
  expect(fixture.bugs).toEqual([]);
});

test('a service that becomes public reaches the copy on disk, without being requested', async () => {
  const fixture = await ConsulFixture.guarded({});
  onTestFinished(() => fixture.close());
  const directory = temporaryDirectory();
  await fixture.client.registry.register({ service: 'web', address: '127.0.0.1', port: 1 });
  await fixture.agent({ directory });
  const copy = () => readFile(`${directory}/catalog.json`, 'utf8').catch(() => undefined);
  expect(await until('the first copy', copy)).not.toContain('"web"');
  await fixture.client.auth.addRole('dns', { read: ['registry:web'] });
  await fixture.client.auth.addUser('anonymous', { roles: ['dns'] });
  await until('the public service', async () => (await copy())?.includes('"web"'));
});
