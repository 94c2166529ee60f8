import { organization, siwe } from 'better-auth/plugins';
import { expect, test } from 'vitest';
import { kvorumAdapter } from '../../src/better-auth/better-auth.ts';
import { open } from '../client/collection/fixture.ts';
import { clientOf } from '../client/fixture.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { senderOf, withoutGenerated } from './fixture.ts';

const ANN = { name: 'Ann', email: 'ann@example.com', password: 'a long password' };

test.each([{ requireEmailVerification: true }, { autoSignIn: false }])(
  'with %j, a sign-up does not reveal a registered address',
  async (hiding) => {
    const deep = Array.from({ length: 200 }).reduce((inner) => ({ inner }), 1);
    const refused = [
      { name: 'x'.repeat(1_100_000) },
      { team: 'x'.repeat(5_000) },
      { team: { a: 1 } },
      { data: deep },
    ];
    for (const fields of [undefined, ...refused]) {
      const [store, logged] = [open(), [] as string[]];
      const send = senderOf({
        database: kvorumAdapter(store),
        emailAndPassword: { enabled: true, ...hiding },
        user: {
          additionalFields: {
            team: { type: 'string', required: false, index: true, fieldName: 'team_id' },
            data: { type: 'json', required: false },
          },
        },
        logger: { level: 'error', log: (_, message) => void logged.push(message) },
      });
      const fresh = await send('sign-up/email', { ...ANN, ...fields });
      await send('sign-up/email', ANN);
      const registered = await send('sign-up/email', { ...ANN, ...fields });
      expect([fresh.status, withoutGenerated(fresh.text)]).toEqual([200, withoutGenerated(registered.text)]);
      expect(logged).toEqual(fields ? [expect.stringContaining('cannot store')] : []);
      expect((await (await store.collections.open('auth.user')).query('id')).documents[0]).not.toHaveProperty(
        'image',
      );
    }
  },
);

test('otherwise an unset field of a new user stays undefined', async () => {
  const { text } = await senderOf({ database: kvorumAdapter(open()) })('sign-up/email', ANN);
  expect(JSON.parse(text).user).not.toHaveProperty('image');
});

test('500 concurrent requests with database rate limits are counted exactly, in few commits', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)], { timeoutMs: 60_000 });
  const send = senderOf({
    database: kvorumAdapter(client),
    rateLimit: { enabled: true, storage: 'database', window: 600, max: 400 },
  });
  const replies = await Promise.all(Array.from({ length: 500 }, () => send('ok')));
  expect([200, 429].map((code) => replies.filter(({ status }) => status === code).length)).toEqual([
    400, 100,
  ]);
  expect((await client.kv.put('last', '')).revision).toBeLessThan(200);
});

test('a refused update does not fail those that share its commit', async () => {
  const adapter = kvorumAdapter(open())({});
  for (const email of ['a', 'b']) await adapter.create({ model: 'user', data: { name: '', email } });
  const selection = { model: 'user', where: [{ field: 'email', value: 'a' }] };
  const updates = [{ name: '1' }, { name: '2' }, { image: '3' }, { email: 'b' }].map((update) =>
    adapter.update({ ...selection, update }).catch((error: unknown) => error),
  );
  expect(await Promise.all(updates)).toMatchObject([
    { name: '1' },
    { name: '2' },
    { name: '2', image: '3' },
    { code: 'DUPLICATE' },
  ]);
});

test.each([
  ['member', ['organizationId', 'userId']],
  ['teamMember', ['teamId', 'userId']],
  ['walletAddress', ['address', 'chainId']],
])('%s has an index on %j', async (model, on) => {
  const store = open();
  const plugins = [organization({ teams: { enabled: true } }), siwe({ domain: 'example.com' } as never)];
  await kvorumAdapter(store)({ plugins }).count({ model });
  expect((await store.collections.describe(`auth.${model}`))?.indexes).toContainEqual(
    expect.objectContaining({ on }),
  );
});
