import { expect, test } from 'vitest';
import { parsePermissionText } from '../../../src/client/auth/permission-text.ts';
import { GuardedCluster, tokenOf } from '../../node/guarded-cluster.ts';
import { clientOf } from '../fixture.ts';
import { ticket, tickets } from './fixture.ts';

test('live queries and change feeds throw when their permission is revoked, instead of falling silent', async () => {
  await using guarded = await GuardedCluster.start(1, {
    ann: [parsePermissionText('read', `collection:${tickets.name}`)],
  });
  const [root, ann] = ['root', 'ann'].map((name) =>
    clientOf([guarded.cluster.address(1)], { token: tokenOf(name) }),
  );
  await root!.collection(tickets).insert(ticket(1));
  const followers = [
    ann!.collection(tickets).watch('id', {}).batches(),
    ann!.collection(tickets).watch('id', { limit: 5 }).batches(),
    ann!.collections.changes([tickets.name]),
  ];
  for (const each of followers) await each.next();
  const waiting = Promise.allSettled(followers.map((each) => each.next()));
  await root!.auth.setRole('ann', { read: ['kv:other'] });
  expect(await waiting).toMatchObject(followers.map(() => ({ reason: { code: 'DENIED' } })));
});
