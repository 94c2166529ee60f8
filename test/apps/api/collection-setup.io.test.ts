import { expect, test } from 'vitest';
import { z } from 'zod';
import { CollectionChannel } from '../../../src/client/collection/collection-channel.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { GuardedCluster, headersOf, tokenOf } from '../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';
import { APP, ITEMS, startApi } from './api-fixture.ts';

const QUERY = ['POST /v1/collections/items/query', { index: 'byName' }] as const;
const UNINDEXED = defineCollection('items', {
  key: 'id',
  schema: z.object({ id: z.string(), name: z.string() }),
});

test('a failed index does not block its repair, and the next process builds it again', async () => {
  await using cluster = await InProcessCluster.start(1);
  {
    await using api = await startApi(cluster.address(1));
    await api.client.collection(UNINDEXED).insertMany(['a', 'b'].map((id) => ({ id, name: 'same' })));
    expect((await api.request(...QUERY)).body).toMatchObject({
      status: 409,
      advice: expect.stringContaining('restart the API server'),
    });
    expect((await api.request(`DELETE ${ITEMS}/b`)).status).toBe(200);
  }
  await using api = await startApi(cluster.address(1));
  expect((await api.request(...QUERY)).status).toBe(200);
  expect((await api.request(`POST ${ITEMS}`, { name: 'same' })).status).toBe(409);
});

test('the first write publishes the shape, and no read does', async () => {
  await using guarded = await GuardedCluster.start(1, {});
  await using api = await startApi(guarded.cluster.address(1), { token: tokenOf('root') });
  const { auth, collections } = api.client;
  // A definition that accepts everything publishes no field.
  await api.client
    .collection(defineCollection('items', { schema: z.any(), key: 'id' }))
    .insert({ id: 'a', stock: 0 });
  await new CollectionChannel(api.client.channel, APP.items).define({ retry: false });
  await auth.addRole('viewer-of-items', { read: ['collection:items'] });
  await auth.addUser('ann', { roles: ['viewer-of-items'] });
  const { token } = (await auth.createToken('ann')) as { token: string };
  expect((await api.request(...QUERY, { authorization: `Bearer ${token}` })).status).toBe(200);
  await api.request(`GET ${ITEMS}/a`, undefined, headersOf('root'));
  await api.request(...QUERY, headersOf('root'));
  expect(await collections.shapeOf('items')).toMatchObject([{ kind: 'any' }]);
  await api.request(`PUT ${ITEMS}/a`, {}, headersOf('root'));
  await until('the shape', async () => (await collections.shapeOf('items'))[0]?.kind === 'object');
});
