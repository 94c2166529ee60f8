import { expect, test } from 'vitest';
import { Registrations } from '../../src/service/registry/registrations.ts';
import { clientOf, setUp } from '../client/fixture.ts';
import { until } from '../support/until.ts';

test('an instance registers again once the process that took over its id has exited', async () => {
  const { cluster, client } = await setUp(1);
  const at = (port: number): Registrations => {
    const { registry } = clientOf(cluster.endpoints);
    return new Registrations(registry, ['a'], { id: 'one', address: '127.0.0.1', port, ttlMs: 1_000 });
  };
  const ports = async (): Promise<unknown> => (await client.registry.lookup('a')).map(({ port }) => port);
  const [old, next] = [at(1), at(2)];
  await old.complete();
  await next.complete();
  // The old instance learns of the takeover through a heartbeat, and does not displace the new one.
  await old.report('passing');
  await old.complete();
  expect(await ports()).toEqual([2]);
  await next.close();
  await until('the old instance', async () => {
    await old.complete();
    return String(await ports()) === '1';
  });
  await old.close();
  expect(await ports()).toEqual([]);
});
