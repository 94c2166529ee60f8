import { networkInterfaces } from 'node:os';
import { expect, test } from 'vitest';
import { AdvertisedAddress } from '../../src/service/registry/advertised-address.ts';
import { onlyAddress } from '../../src/service/registry/reachable-address.ts';
import { Registrations } from '../../src/service/registry/registrations.ts';
import { Service } from '../../src/service/service.ts';
import { setUp } from '../client/fixture.ts';

const EVERYWHERE = { address: '::', port: 3000 };
const settled = async (): Promise<void> => undefined;

test('a service registers a loopback address only if the whole store is on its host', async () => {
  const store = ['127.0.0.1:7401'];
  const own = new AdvertisedAddress(EVERYWHERE, undefined, () => store);
  expect(await own.refresh()).toEqual({ address: '127.0.0.1', port: 3000 });
  const outer = onlyAddress(Object.values(networkInterfaces()).flatMap((each) => each ?? []));
  if (outer === undefined || outer === '127.0.0.1') return;
  store.push(outer.includes(':') ? `[${outer}]:7401` : `${outer}:7401`);
  expect(await own.refresh()).toEqual({ address: outer, port: 3000 });
});

test('an instance that has moved is registered at its new address', async () => {
  const { client } = await setUp(1);
  const description = { id: 'one', address: '10.0.0.1', port: 1, ttlMs: 1_000 };
  const registrations = new Registrations(client.registry, ['a', 'b'], description);
  const events = client.registry.watch({ service: 'b' });
  await registrations.complete();
  registrations.moveTo({ address: '10.0.0.2', port: 1 });
  await registrations.complete();
  await registrations.complete();
  await client.registry.deregister('b', 'one');
  const seen: string[] = [];
  for await (const { kind, instance } of events) {
    if (seen.push(`${kind} ${instance.address}`) === 4) break;
  }
  expect(seen).toEqual([
    'register 10.0.0.1',
    'register 10.0.0.2',
    'deregister 10.0.0.2',
    'register 10.0.0.2',
  ]);
  await registrations.close();
  expect(await client.registry.services()).toEqual([]);
});

test('an instance that first guessed a wrong address is registered once the network is up', async () => {
  const { client } = await setUp(1);
  // There is no route to the store at first, as after a power failure, so the only guess is the external address.
  const store: string[] = [];
  const address = new AdvertisedAddress(EVERYWHERE, undefined, () => store);
  await address.refresh();
  const events = client.registry.watch({ service: 'late' });
  const service = new Service({
    workload: { isFinished: true, finish: settled, end: settled },
    client,
    ownsClient: false,
    names: ['late'],
    description: { id: 'one' },
    address,
    isReady: async () => address.place.address === '127.0.0.1',
    noticeMs: 0,
    onRefused: () => undefined,
    onStoreUnavailable: () => undefined,
  });
  store.push('127.0.0.1:7401');
  expect((await events.next()).value).toMatchObject({ kind: 'register', instance: { address: '127.0.0.1' } });
  await service.close();
});
