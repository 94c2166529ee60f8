/** The upgrade of a cluster that cannot talk to this release: all nodes stop, and start again with this release. */

import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import type * as kvorum from '../../../src/index.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../src/lib/base/version.ts';
import { IS_THOROUGH } from '../../support/cases.ts';
import { PROTOCOL_11, PROTOCOL_22 } from '../../support/protocols.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { RELEASES } from './releases.ts';
import { reach, startRelease, upgradeAllAtOnce } from './upgrade-steps.ts';

const TESTED = RELEASES.filter(
  ({ protocol }) => IS_THOROUGH || [PROTOCOL_11, PROTOCOL_22].includes(protocol),
);
const ANN = { name: 'ann', email: 'ann@example.org', password: 'correct horse' };
const API = { service: 'api', id: 'a1', address: '10.0.0.9', port: 80, ttlMs: 3_600_000 };

/** Writes with calls that every release has. Returns the keys with their values and revisions. */
async function fill(released: typeof kvorum, endpoints: readonly string[]): Promise<readonly unknown[]> {
  await using client = released.connect(endpoints, { timeoutMs: 60_000 });
  await client.registry.registerOnce(API);
  await client.shop.users.register(ANN);
  for (const value of ['first', 'second']) await client.kv.put('key/a', value);
  await Promise.all(Array.from({ length: 100 }, (_, at) => client.kv.put(`key/${at}`, `value ${at}`)));
  await client.kv.delete('key/7');
  return await keysOf(client);
}

async function keysOf({ kv }: kvorum.Client): Promise<readonly unknown[]> {
  const { entries } = await kv.range({ prefix: 'key/' });
  return entries.map((entry) => [entry.key, entry.text(), entry.createRevision, entry.modRevision]);
}

async function expectData(client: kvorum.Client, keys: readonly unknown[]): Promise<void> {
  expect(keys).toHaveLength(100);
  expect(await keysOf(client)).toEqual(keys);
  expect(await client.registry.lookup('api')).toMatchObject([{ id: 'a1', port: 80 }]);
  expect(await client.shop.users.login('ann', ANN.password)).toMatchObject({ email: ANN.email });
  await using events = client.watch({ key: 'key/a', fromRevision: 1 });
  expect((await events.next()).value?.text()).toBe('first');
  expect(await client.kv.put('new', '', { ttlMs: 60_000 })).toMatchObject({ kind: 'put' });
}

test.each(TESTED)('the nodes of $number ($commit) stop, and one returns late', async ({ commit }) => {
  await using cluster = await ProcessCluster.create(3);
  const { local, endpoints } = cluster;
  const keys = await fill(await startRelease(cluster, commit), endpoints);
  await local.stop();
  local.program = undefined;
  await local.start([1, 2]);
  await using client = connect(endpoints, { timeoutMs: 60_000 });
  await expectData(client, keys);
  await cluster.statusWhere(1, 'switches', ({ clusterVersion }) => clusterVersion === PROTOCOL_VERSION_MIN);
  await local.start([3]);
  await reach(cluster, PROTOCOL_VERSION);
  await local.kill(1);
  await expectData(client, keys);
});

test.each(TESTED)(
  'the nodes of $number ($commit) are killed, and the leader never returns',
  async ({ commit }) => {
    await using cluster = await ProcessCluster.create(3);
    const { local, endpoints } = cluster;
    const keys = await fill(await startRelease(cluster, commit), endpoints);
    const lost = await cluster.leader();
    await cluster.killAll();
    local.program = undefined;
    const rest = local.ids.filter((id) => id !== lost);
    await local.start(rest);
    await using client = connect(endpoints, { timeoutMs: 60_000 });
    await expectData(client, keys);
    await client.members.remove(lost);
    for (const id of rest)
      await cluster.statusWhere(id, 'switches', ({ clusterVersion }) => clusterVersion === PROTOCOL_VERSION);
    await expectData(client, keys);
  },
);

test('a user with the role `service` of 0.22 may still register any service', async () => {
  await using cluster = await ProcessCluster.create(3);
  const released = await startRelease(cluster, '5a7382eb5');
  {
    await using open = released.connect(cluster.endpoints, { timeoutMs: 60_000 });
    await open.auth.addUser('root', { roles: ['admin'], password: ANN.password });
    await open.auth.addUser('app', { roles: ['service'], password: ANN.password });
    await open.auth.setMode('on');
  }
  await upgradeAllAtOnce(cluster);
  await using app = connect(cluster.endpoints, { user: 'app', password: ANN.password, timeoutMs: 60_000 });
  await app.registry.registerOnce(API);
  expect(await app.registry.lookup('api')).toMatchObject([{ id: 'a1' }]);
});
