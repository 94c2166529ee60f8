import { expect, test } from 'vitest';
import { parsePermissionText } from '../../../src/client/auth/permission-text.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { GuardedCluster, tokenOf } from '../../node/guarded-cluster.ts';
import { clientOf } from '../fixture.ts';
import { openShop } from '../shop-fixture.ts';

const KEY = { idempotencyKey: 'form' };
const REUSED = { kind: 'refused', reason: 'key-reused' };

test('a repeated sign-up succeeds only with its password, and needs no permission to read passwords', async () => {
  await using guarded = await GuardedCluster.start(1, {
    signup: [parsePermissionText('write', 'shop:users')],
  });
  const { users } = clientOf([guarded.cluster.address(1)], { token: tokenOf('signup') }).shop;
  const register = (password: string) =>
    users.register({ name: 'eve', email: 'eve@example.org', password }, KEY);
  const first = await register('one');
  expect(await register('one')).toEqual(first);
  expect(await register('two')).toMatchObject(REUSED);
});

test('a repeated reset succeeds only with its token and its password', async () => {
  await using store = memoryStore();
  const { users } = store.shop;
  const { token } = await users.issueReset((await openShop(store)).userId);
  const first = await users.resetPassword(token, 'one', KEY);
  expect(await users.resetPassword(token, 'one', KEY)).toEqual(first);
  expect(await users.resetPassword(token, 'two', KEY)).toMatchObject(REUSED);
  expect(await users.resetPassword('x'.repeat(43), 'one', KEY)).toMatchObject(REUSED);
});

test('a different login with a used key fails, instead of looking like a wrong password', async () => {
  await using store = memoryStore();
  const { users } = store.shop;
  await users.update((await openShop(store)).userId, { password: 'one' });
  const logIn = (label: string) => users.startSession({ name: 'ada', password: 'one', label }, KEY);
  for (const started of [await logIn('phone'), await logIn('phone')])
    expect(await users.session(started!.token)).toBeDefined();
  await expect(logIn('laptop')).rejects.toMatchObject({ code: 'BAD_REQUEST', cause: REUSED });
});
