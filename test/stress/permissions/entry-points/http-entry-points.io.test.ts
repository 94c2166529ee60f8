import { expect, test } from 'vitest';
import { GuardedCluster, headersOf } from '../../../node/guarded-cluster.ts';
import { PATHS, ROUTES } from '../access/node-samples.ts';

test('a guarded path denies every method to users without the permission and to callers without credentials', async () => {
  await using guarded = await GuardedCluster.start(1, {
    guest: [{ machine: 'kv', may: 'own', from: '' }],
  });
  const address = guarded.cluster.address(1);
  const guarding = ROUTES.filter(({ path }) => !PATHS[path]?.open && !['/health', '/whoami'].includes(path));
  for (const { path, methods } of guarding) {
    for (const method of methods) {
      const ask = async (headers: Readonly<Record<string, string>>): Promise<number> =>
        (await fetch(`http://${address}${path}`, { method, headers })).status;
      expect([path, method, await ask({}), await ask(headersOf('guest'))]).toEqual([path, method, 401, 403]);
    }
  }
});

test('a path that requires no permission returns only what its stated reason allows', async () => {
  await using guarded = await GuardedCluster.start(1, {});
  const address = guarded.cluster.address(1);
  const ask = async (path: string, method = 'GET'): Promise<unknown> =>
    (await fetch(`http://${address}${path}`, { method })).json();
  expect(await ask('/health')).toEqual({ running: true });
  expect(await ask('/ready')).toEqual({ ready: true });
  expect(await ask('/whoami')).toMatchObject({ error: { code: 'DENIED' } });
  expect(await ask('/login', 'POST')).toMatchObject({ error: { code: 'BAD_REQUEST' } });
  expect(await ask('/client')).toMatchObject({ error: { code: 'BAD_REQUEST' } });
});
