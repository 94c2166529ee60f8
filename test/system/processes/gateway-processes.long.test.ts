/** The gateway of `kvorum cluster start --shop`, while the processes behind it are killed and restarted. */

import { expect, test } from 'vitest';
import { kvorum } from './command.ts';
import { usePerTestCluster } from './per-test-cluster.ts';

const own = usePerTestCluster();
const { cluster, statusWhere } = own;
const CALLERS = 8;

test('no request fails when a process of the shop is killed under load', async () => {
  const started = await cluster('start', '--shop', '--detach', '--json', '--port', own.port);
  expect(started).toMatchObject({ status: 0 });
  const { shop } = JSON.parse(started.stdout) as { readonly shop: { readonly gateway: string } };
  const over = new AbortController();
  const statuses: number[] = [];
  const load = Array.from({ length: CALLERS }, async () => {
    while (!over.signal.aborted) {
      const response = await fetch(`${shop.gateway}/v1/products`);
      await response.text();
      statuses.push(response.status);
    }
  });
  expect(await cluster('kill', 'shop-1')).toMatchObject({ status: 0 });
  const top = await kvorum('gateway', 'top', '--once', '--url', shop.gateway);
  expect(top).toMatchObject({ status: 0 });
  expect(top.stdout).toMatch(/^products +\S+ +127\.0\.0\.1:\d+ +[1-9]/m);
  expect(await cluster('restart', 'shop-1')).toMatchObject({ status: 0 });
  await statusWhere('all processes ready', (status) => status.shop.every(({ ready }) => ready));
  expect(await cluster('kill', 'shop-2')).toMatchObject({ status: 0 });
  const count = statuses.length;
  while (statuses.length < count + 100) await (await fetch(`${shop.gateway}/livez`)).text();
  over.abort();
  await Promise.all(load);
  expect(new Set(statuses)).toEqual(new Set([200]));
});
