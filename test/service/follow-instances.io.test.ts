import { expect, test } from 'vitest';
import { followInstances } from '../../src/service/registry/follow-instances.ts';
import { clientOf, setUp, take } from '../client/fixture.ts';
import { until } from '../support/until.ts';

const FOLLOWERS = [{}, { service: 'mail' }, { isBackground: true }, { service: 'mail', isBackground: true }];
const { signal } = new AbortController();

test.for(FOLLOWERS)(
  'an instance that registers between the watch and the list is reported: %o',
  async (options) => {
    const { cluster, client } = await setUp(1);
    const register = (id: string): Promise<unknown> =>
      clientOf(cluster.endpoints).registry.registerOnce({
        service: 'mail',
        id,
        address: '127.0.0.1',
        port: 1,
      });
    await register('early');
    // The node has read the list when the instance registers, but the follower has not received it.
    const lookup = client.registry.lookup.bind(client.registry);
    client.registry.lookup = async (...parameters) => {
      const instances = await lookup(...parameters);
      await register('between');
      return instances;
    };
    await using followed = await followInstances(client.registry, { ...options, signal });
    await register('late');
    expect(followed.instances).toMatchObject([{ id: 'early' }]);
    expect(await take(followed[Symbol.asyncIterator](), 1)).toMatchObject([{ instance: { id: 'between' } }]);
  },
);

test.for(FOLLOWERS)('a follower fails when its watch does: %o', async (options) => {
  const { cluster, client } = await setUp(1);
  await using followed = await followInstances(client.registry, { ...options, signal });
  cluster.node(1).endWatches('DENIED');
  await expect(followed[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: 'DENIED' });
});

test.for(FOLLOWERS)('a follower that cannot list the instances closes its watch: %o', async (options) => {
  const { cluster, client } = await setUp(1);
  cluster.fault = ({ kind }) => (kind === 'query' ? 'DENIED' : undefined);
  await expect(followInstances(client.registry, { ...options, signal })).rejects.toMatchObject({
    code: 'DENIED',
  });
  expect(cluster.seen.map(({ frame }) => frame.kind)).toContain('watch');
  await until('the end of the watch', () => cluster.node(1).watches === 0);
});
