import { expect, test } from 'vitest';
import { parsePermissionText } from '../../../src/client/auth/permission-text.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { run } from '../../cli/run-cli.ts';
import { GuardedCluster, tokenOf } from '../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { clientOf, setUp } from '../fixture.ts';
import { openShop } from '../shop-fixture.ts';

const ship = defineJob('ship');

test('a queue over its budget still gets the jobs of orders, and an alarm names it', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)]);
  const { place } = await openShop(client);
  const alarms = async () => (await client.status(cluster.address(1))).alarms;
  await client.shop.subscribe('order-created', ship);
  await client.queue('ship').configure({ bytesMax: 100 });
  expect(await alarms()).toEqual([]);
  await Promise.all([place(), place(), place()]);
  await expect(client.job(ship).send({})).rejects.toMatchObject({ code: 'NO_SPACE' });
  expect(await client.queues()).toMatchObject([{ counts: { ready: 3 } }]);
  const message = expect.stringContaining('the subscribed queue "ship" is over budget');
  expect(await alarms()).toEqual([{ code: 'NO_SPACE', kind: 'queues-full', message }]);
  for (const job of await client.queue('ship').receive({ max: 3 })) await job.acknowledge();
  expect(await alarms()).toEqual([]);
});

test('subscribing needs the orders and the queue, and following orders needs only the orders', async () => {
  const [orders, queue] = [
    parsePermissionText('read', 'shop:orders'),
    parsePermissionText('write', 'queue:ship'),
  ];
  await using guarded = await GuardedCluster.start(1, {
    reader: [orders],
    sender: [queue],
    both: [orders, queue],
  });
  const shopOf = (user: string) => clientOf([guarded.cluster.address(1)], { token: tokenOf(user) }).shop;
  const [reader, sender, both] = [shopOf('reader'), shopOf('sender'), shopOf('both')];
  await both.subscribe('order-paid', ship);
  for (const shop of [reader, sender]) {
    await expect(shop.subscribe('order-paid', ship)).rejects.toMatchObject({ code: 'DENIED' });
    await expect(shop.unsubscribe('order-paid', ship)).rejects.toMatchObject({ code: 'DENIED' });
  }
  expect(await both.unsubscribe('order-paid', ship)).toBe(true);
  expect(await reader.changes(undefined, { only: 'orders' })).toMatchObject({ reset: true });
  expect(await reader.events(0, { only: 'orders' })).toMatchObject({ events: [] });
  await expect(reader.events(0)).rejects.toThrow(
    'a role with --read shop:users --read shop:sessions --read shop:products',
  );
});

test('the command line subscribes, lists and unsubscribes, and confirms a refunded order only by force', async () => {
  const { cluster, client } = await setUp(1);
  const shop = (line: string) => run(['shop', ...line.split(' ')], { endpoints: cluster.endpoints });
  const orderId = await (await openShop(client)).place();
  expect(await shop('subscribe order-paid ship --attempts 3')).toMatchObject({ status: 0 });
  expect(await shop('subscribe order-lost ship')).toMatchObject({ status: 2 });
  expect((await shop('subscriptions')).stdout).toMatch(/^QUEUE +EVENT +ATTEMPTS\nship +order-paid +3\n$/);
  expect(JSON.parse((await shop('subscriptions --json')).stdout)).toEqual({
    subscriptions: [{ event: 'order-paid', queue: 'ship', attempts: 3 }],
  });
  await client.shop.orders.pay(orderId);
  expect((await client.queue('ship').receive())[0]?.json()).toEqual({ kind: 'order-paid', orderId });
  expect(await shop('unsubscribe order-paid ship')).toMatchObject({ status: 0 });
  expect(await shop('unsubscribe order-paid ship')).toMatchObject({ status: 1 });
  await client.shop.orders.refund(orderId, { amountMinor: 100 });
  expect((await shop(`order confirm ${orderId}`)).stderr).toContain(
    'is fully refunded; --force confirms it anyway',
  );
  await client.shop.orders.setMeta(orderId, { gift: 'x'.repeat(4_000), tracking: '' });
  const confirm = (tracking: string) =>
    shop(`order confirm ${orderId} --force --meta {"tracking":"${tracking}"}`);
  expect((await confirm('1'.repeat(100))).stderr).toContain('would exceed 4096 bytes');
  expect(await shop(`order confirm ${orderId} --meta []`)).toMatchObject({ status: 2 });
  expect(await confirm('RR123')).toMatchObject({ status: 0 });
  expect((await client.shop.orders.get(orderId))?.meta).toEqual({
    gift: 'x'.repeat(4_000),
    tracking: 'RR123',
  });
  expect(await shop('subscribe order-confirmed mails --existing')).toMatchObject({ status: 0 });
  expect((await shop('subscriptions')).stdout).toMatch(/mails .* done\n/);
  expect(await client.queue('mails').counts()).toMatchObject({ ready: 1 });
});
