import { expect, test } from 'vitest';
import { replaceSigningKeys } from '../../../../src/apps/gateway/guards/replace-signing-keys.ts';
import { keysText } from '../../../../src/client/auth/signing-keys.ts';
import type { InstanceStatus } from '../../../../src/core/machine/features/registry/registry-types.ts';
import { PRIVATE_KEYS_STORE_KEY } from '../../../../src/lib/base/gateway-store-keys.ts';
import { GATEWAY_NAME } from '../../../../src/service/gateway-name.ts';
import { setUp } from '../../../client/fixture.ts';

test('a rotation names each registered gateway that has neither confirmed nor deregistered', async () => {
  const { client } = await setUp(1);
  const { registry } = client;
  await client.kv.put(PRIVATE_KEYS_STORE_KEY, keysText([{ id: 'old', madeMs: 0, secret: Buffer.alloc(32) }]));
  const register = async (id: string, signingKeys: string, status: InstanceStatus): Promise<void> => {
    const hostPort = { address: '127.0.0.1', port: 1 };
    await registry.registerOnce({
      service: GATEWAY_NAME,
      id,
      ...hostPort,
      ttlMs: 600_000,
      meta: { signingKeys },
    });
    await registry.heartbeat(GATEWAY_NAME, id, { status });
  };
  for (const id of ['switching', 'stopping', 'failing']) await register(id, 'old,old', 'passing');
  for (const id of ['cut-off', 'expiring']) await register(id, 'old,old', 'critical');
  await register('draining', 'old,old', 'draining');
  const lookup = registry.lookup.bind(registry);
  registry.lookup = async (...given) => {
    registry.lookup = lookup;
    const first = await lookup(...given);
    await register('switching', 'new,new', 'passing');
    await register('failing', 'old,old', 'critical');
    for (const id of ['stopping', 'expiring']) await registry.deregister(GATEWAY_NAME, id);
    return first;
  };
  const unconfirmed = await replaceSigningKeys(client, {});
  expect(unconfirmed.map(({ id }) => id).toSorted()).toEqual(['cut-off', 'draining', 'expiring', 'failing']);
});
