import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../src/index.ts';
import { clientOf } from '../client/fixture.ts';
import { GuardedCluster, tokenOf } from '../node/guarded-cluster.ts';
import { run } from './run-cli.ts';

test('`queue list` and `collection list` show what the role may read', async () => {
  await using guarded = await GuardedCluster.start(1, { ann: [] });
  const endpoints = [guarded.cluster.address(1)];
  const root = clientOf(endpoints, { token: tokenOf('root') });
  const as = (user: string) => ({ endpoints, env: { KVORUM_TOKEN: tokenOf(user) } });
  const names = ['app.mails', 'app.orders', 'audit', 'payroll'];
  for (const name of names) {
    await root.queue(name).send('x');
    await root
      .collection(defineCollection(name, { key: 'id', schema: z.object({ id: z.string() }) }))
      .upsert({ id: 'a' });
  }
  const listed = async (line: string): Promise<unknown> => {
    const { status, stdout } = await run(line.split(' '), as('ann'));
    return status === 0 ? names.filter((name) => stdout.includes(name)) : status;
  };
  expect([await listed('queue list'), await listed('collection list')]).toEqual([5, 5]);
  await root.auth.setRole('ann', { read: ['queue-inspect:app.*', 'collection:app.*', 'collection:audit'] });
  expect(await listed('queue list')).toEqual(['app.mails', 'app.orders']);
  expect(await listed('queue list --failed')).toEqual([]);
  expect(await listed('collection list')).toEqual(['app.mails', 'app.orders', 'audit']);
  expect(await listed('collection list --prefix au')).toEqual(['audit']);
  expect(await listed('collection list --prefix app.m')).toEqual(['app.mails']);
  expect(await listed('collection list --prefix pay')).toBe(5);
});
