import { createHmac } from 'node:crypto';
import { expect, test } from 'vitest';
import { webhook } from '../../../src/apps/alerts/channels/webhook.ts';
import { type Message, threadOf } from '../../../src/apps/alerts/message.ts';
import { runAlerts } from '../../../src/apps/alerts/run-alerts.ts';
import { dismissAlert } from '../../../src/client/alerts/dismiss-alert.ts';
import { connect } from '../../../src/client/client.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { TIMEOUT_MS, until } from '../../support/until.ts';
import { WebhookReceiver } from './webhook-receiver.ts';

const SECRET = 'a secret';
const QUICK = { pollIntervalMs: 50, patience: 0.001 };

test('a dead node and a dead service each trigger one notification, and so does their recovery', async () => {
  await using cluster = await InProcessCluster.start(3);
  await using client = connect(cluster.members.map(({ address }) => address));
  await using hook = await WebhookReceiver.open();
  await client.ready();
  const stopping = new AbortController();
  const { name, send } = webhook(hook.url, SECRET);
  // A busy host may cause an election. Every process reports that, with the same id.
  const unlessElection: typeof send = async (message, signal) =>
    message.name === 'no-leader' ? undefined : send(message, signal);
  const options = { channels: [{ name, send: unlessElection }], limits: QUICK };
  const running = Promise.all(
    Array.from({ length: 2 }, () => runAlerts({ client, ...options }, stopping.signal)),
  );
  hook.statuses.push(500);
  const follower = ((await cluster.leader()) % 3) + 1;
  await cluster.stop(follower);
  const { headers, body, message } = await hook.message(`begin majority-at-risk n${follower}`);
  expect(message).toMatchObject({
    severity: 'critical',
    text: expect.stringContaining('does not respond, and one more failure stops all writes'),
    next: `npx kvorum why unready n${follower}`,
  });
  const signed = `${message.id}.${String(headers['webhook-timestamp'])}.${body}`;
  expect(headers['webhook-signature']).toBe(
    `v1,${createHmac('sha256', SECRET).update(signed).digest('base64')}`,
  );
  await client.registry.registerOnce({
    service: 'web',
    id: '1',
    address: '127.0.0.1',
    port: 1,
    ttlMs: 1_000,
  });
  await hook.message('begin service-down web');
  await cluster.startNode(follower);
  await client.registry.registerOnce({ service: 'web', id: '1', address: '127.0.0.1', port: 1 });
  await hook.message(`end majority-at-risk n${follower}`);
  await hook.message('end service-down web');
  stopping.abort();
  await running;
  const ids = hook.received.map(({ message: { id } }) => id);
  // The first attempt was rejected, and retried with the same id.
  expect(ids[1]).toBe(ids[0]);
  // A busy host may raise further alerts, because these limits have almost no delay. Each of them is also sent once.
  expect(ids).toHaveLength(new Set(ids).size + 1);
});

test('an alert that no receiver has accepted is sent by the next process', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.members.map(({ address }) => address));
  await using hook = await WebhookReceiver.open();
  await client.alerts.report('test', [
    { name: 'bank-away', subject: '', severity: 'warning', text: 'No.', waitMs: 0 },
  ]);
  const options = { client, channels: [webhook(hook.url, undefined)], limits: { ...QUICK, givenMs: 1 } };
  hook.statuses.push(500, 500);
  const first = new AbortController();
  const running = runAlerts(options, first.signal);
  await until('the second attempt', () => hook.received.length === 2);
  first.abort();
  await running;
  const next = new AbortController();
  const runningNext = runAlerts(options, next.signal);
  await until('the third attempt', () => hook.received.length === 3);
  await until('the note', async () => (await client.alerts.list()).alerts[0]?.told === 'begin');
  next.abort();
  await runningNext;
  expect(new Set(hook.received.map(({ message: { id } }) => id)).size).toBe(1);
});

test('an alert delivered over only one of two channels is still reported as resolved after a restart', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.members.map(({ address }) => address));
  await using hook = await WebhookReceiver.open();
  const dead = { name: 'dead', send: () => Promise.reject(new Error('no')) };
  const options = { client, channels: [dead, webhook(hook.url, undefined)], limits: QUICK };
  const first = new AbortController();
  const running = runAlerts(options, first.signal);
  const bank = { name: 'bank-away', subject: '', severity: 'warning', text: 'No.', waitMs: 0 } as const;
  await client.alerts.report('test', [bank]);
  await until('the note', async () => (await client.alerts.list()).alerts[0]?.told === 'partly');
  first.abort();
  await running;
  await client.alerts.report('test', []);
  const next = new AbortController();
  const runningNext = runAlerts(options, next.signal);
  await hook.message('end bank-away');
  next.abort();
  await runningNext;
});

test('an alert that was silenced while its receiver was failing is not sent later', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.members.map(({ address }) => address));
  const tried: string[] = [];
  const picky = {
    name: 'picky',
    send: async ({ state, name }: Message) => {
      tried.push(`${state} ${name}`);
      if (name === 'bank-away') throw new Error('no');
    },
  };
  const report = (...names: readonly string[]): Promise<void> =>
    client.alerts.report(
      'test',
      names.map((name) => ({ name, subject: '', severity: 'warning', text: 'No.', waitMs: 0 })),
    );
  const stopping = new AbortController();
  const running = runAlerts({ client, channels: [picky], limits: QUICK }, stopping.signal);
  await report('bank-away');
  await until('the first attempt', () => tried.includes('begin bank-away'));
  await client.alerts.silence({ name: 'bank-away' });
  await report('bank-away', 'bank-slow');
  await until('the other alert', () => tried.includes('begin bank-slow'));
  await report();
  await until('both ends', async () =>
    (await client.alerts.list()).alerts.every(({ told }) => told === 'end'),
  );
  stopping.abort();
  await running;
  expect(tried.filter((title) => title === 'begin bank-away').length).toBeLessThan(5);
  expect(tried).toContain('end bank-slow');
  expect(tried).not.toContain('end bank-away');
});

test('operators are notified of a missing leader, even though the store accepts no writes', async () => {
  await using cluster = await InProcessCluster.start(3);
  await using client = connect(cluster.members.map(({ address }) => address));
  await using hook = await WebhookReceiver.open();
  await client.ready();
  const stopping = new AbortController();
  const repeated: string[] = [];
  const forgetful = {
    name: 'forgets',
    send: async () => undefined,
    refresh: async (open: readonly Message[]) => void repeated.push(open.map(({ name }) => name).join(' ')),
  };
  const channels = [webhook(hook.url, undefined), forgetful];
  const options = { channels, limits: { ...QUICK, refreshMs: 50 } };
  await client.alerts.report('test', [
    { name: 'bank-away', subject: '', severity: 'warning', text: 'No.', waitMs: 0 },
  ]);
  const events: string[] = [];
  const onEvent = (text: string): unknown => events.push(text);
  const running = runAlerts({ client, ...options, onEvent }, stopping.signal);
  await until('the election', () => events.includes('monitoring the cluster'));
  await until('the repetition', () => repeated.includes('bank-away'));
  await Promise.all([cluster.stop(1), cluster.stop(2)]);
  const { message } = await hook.message('begin no-leader');
  expect(message.text).toContain('The cluster has no leader, so writes are unavailable.');
  await until('the repetition of all', () => repeated.some((names) => /bank-away.* no-leader/.test(names)));
  await Promise.all([cluster.startNode(1), cluster.startNode(2)]);
  const { message: end } = await hook.message('end no-leader');
  expect(end.id).toBe(message.id.replace('begin', 'end'));
  await until('the event', async () =>
    (await client.alerts.events()).some(({ name }) => name === 'no-leader'),
  );
  stopping.abort();
  await running;
});

test('a dismissed alert about a service that is gone resolves, and returns if the service fails again', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const stopping = new AbortController();
  const running = runAlerts({ client, channels: [], limits: QUICK }, stopping.signal);
  const isOpen = async (): Promise<boolean> =>
    (await client.alerts.list()).alerts.some(
      ({ subject, endWallMs }) => subject === 'trial' && endWallMs === undefined,
    );
  const instance = { service: 'trial', id: '1', address: '127.0.0.1', port: 1, ttlMs: 1_000 };
  const fail = async (deregisterAfterMs: number): Promise<void> => {
    await client.registry.registerOnce({ ...instance, deregisterAfterMs });
    await until('the alert', isOpen);
  };
  await fail(600_000);
  expect(await dismissAlert(client, 'trial')).toBe('registered');
  await fail(1_000);
  await until('the dismissal', async () => (await dismissAlert(client, 'trial')) === 'dismissed');
  await until('the resolution', async () => !(await isOpen()));
  expect(await dismissAlert(client, 'trial')).toBe('no-alert');
  await fail(600_000);
  stopping.abort();
  await running;
});

test('a message has the ID of the cluster, although the first endpoint has no state yet', async () => {
  await using cluster = await InProcessCluster.start(3);
  await using others = await InProcessCluster.create(3);
  const number = await until('the number', () => cluster.nodes.get(2)?.status().counts['clusterNumber']);
  await cluster.stop(1);
  // This node never finds its peers, so it stays like one that has just restarted.
  await others.startNode(1, { members: [cluster.members[0]!, ...others.members.slice(1)] });
  await using client = connect(
    cluster.members.map(({ address }) => address),
    { timeoutMs: TIMEOUT_MS },
  );
  await using hook = await WebhookReceiver.open();
  await client.alerts.report('test', [
    { name: 'bank-away', subject: '', severity: 'warning', text: 'No.', waitMs: 0 },
  ]);
  const stopping = new AbortController();
  const running = runAlerts(
    { client, channels: [webhook(hook.url, undefined)], limits: QUICK },
    stopping.signal,
  );
  const { message } = await hook.message('begin bank-away');
  stopping.abort();
  await running;
  expect(message.clusterId).toBe(`test~${number.toString(16).padStart(8, '0')}`);
});

test('the stock alert follows the sold-out products, and notifies of each further one', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1), { timeoutMs: TIMEOUT_MS });
  await using hook = await WebhookReceiver.open();
  const { products } = client.shop;
  const add = (name: string) => products.add({ sku: name, name, priceMinor: 1, stock: 0 });
  const restock = async (sku: string) =>
    products.update((await products.find(sku))!.productId, { restock: 1 });
  const messages = () =>
    hook.received.map(({ message }) => message).filter(({ name }) => name === 'out-of-stock');
  const untilNotified = (names: string) =>
    until(names, async () =>
      (await client.alerts.list()).alerts.some(
        ({ text, told }) => text === `Out of stock: ${names}.` && told === 'begin',
      ),
    );
  for (const name of 'ABCD') await add(name);
  const stopping = new AbortController();
  const running = runAlerts(
    { client, channels: [webhook(hook.url, undefined)], limits: QUICK },
    stopping.signal,
  );
  await untilNotified('D, C, B and 1 more');
  await add('E');
  await untilNotified('E, D, C and 2 more');
  for (const name of 'ABCE') await restock(name);
  await untilNotified('D');
  await restock('D');
  await hook.message('end out-of-stock');
  stopping.abort();
  await running;
  const thread = threadOf(messages()[0]!);
  expect(messages().map(({ id, text }) => [id, text])).toEqual([
    [`${thread}-begin`, 'Out of stock: D, C, B and 1 more.'],
    [`${thread}-begin-1`, 'Out of stock: E, D, C and 2 more.'],
    [`${thread}-end`, 'Out of stock: D.'],
  ]);
});
