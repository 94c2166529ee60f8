/**
 * Shows the dashboard with a small team's data. This command regenerates the manual's screenshots: `UPDATE=1 npm run
 * test:project -- browser test/system/peers/dashboard/picture.test.ts`
 */

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { GATEWAY_GUIDE } from '../../../../cli/commands/apps/gateway/gateway-guide.ts';
import { serveDashboard } from '../../../../src/apps/dashboard/serve-dashboard.ts';
import { type Client, connect } from '../../../../src/client/client.ts';
import { defineCollection } from '../../../../src/client/collection/define-collection.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { until } from '../../../support/until.ts';
import { ROOT } from '../../manual/pages.ts';
import { Browser } from './browser.ts';

const BYTES_MAX = 150_000;
const WINDOW = { width: 1366, height: 860, deviceScaleFactor: 1, mobile: false };
/** For the two views that the README shows side by side. */
const SMALL_WINDOW = { ...WINDOW, width: 1100, height: 700 };
const VIEWS = [
  { name: 'keys', query: '?view=keys&in=config/&key=config/checkout', shows: /"retries": 3/ },
  { name: 'shop', query: '?view=shop', shows: /ada[^]*Blue mug/ },
];
/** Longer than the test takes, so that no instance needs a heartbeat. */
const TTL_MS = 600_000;
/** Number of keys written between two looks at the page. */
const PUTS = 200;
/** For the manual, traffic lasts until the initial import has left the 30 s that the latencies cover. */
const TRAFFIC_MS = process.env['UPDATE'] === '1' ? 50_000 : 0;
const COLLECTIONS = {
  comments: { count: 5_214, index: 'byTicket' },
  tickets: { count: 1_873, index: 'byStatus' },
  users: { count: 642, index: 'byEmail' },
};
const QUEUES = {
  onboarding: { sent: 41, running: 3 },
  'send-mail': { sent: 20, running: 8 },
  thumbnails: { sent: 6, running: 4 },
};
const SERVICES = { api: 3, web: 2, worker: 2 };

test('screenshots of the dashboard show a healthy cluster, its keys and its shop', async () => {
  await using cluster = await InProcessCluster.start(3);
  await using browser = await Browser.open();
  const endpoints = cluster.members.map(({ address }) => address);
  await using client = connect(endpoints);
  await fill(client);
  await fillShop(client);
  const dashboard = await serveDashboard({
    connect: (access) => connect(endpoints, { ...access, onConnection: () => undefined }),
    guide: GATEWAY_GUIDE,
    signals: false,
  });
  try {
    await browser.send('Emulation.setDeviceMetricsOverride', WINDOW);
    await browser.send('Emulation.setScrollbarsHidden', { hidden: true });
    await browser.goTo(dashboard.url);
    const startMs = performance.now();
    await until({ what: 'the data of all parts of the page', timeoutMs: 120_000 }, async () => {
      // Steady traffic, so that the rates and latencies are those of a running application.
      for (let at = 0; at < PUTS; at++) await client.kv.put(`sessions/${at}`, 'a'.repeat(200));
      if (performance.now() - startMs < TRAFFIC_MS) return undefined;
      const text = await textOf(browser);
      return /nothing is wrong[^]*per second\s+[1-9][^]*\d ms[^]*Collections \(3\)[^]*Queues \(3\)[^]*Services \(3\)/.test(
        text,
      )
        ? text
        : undefined;
    });
    await capture(browser, 'dashboard.png');
    await browser.send('Emulation.setDeviceMetricsOverride', SMALL_WINDOW);
    for (const { name, query, shows } of VIEWS) {
      await browser.goTo(new URL(query, dashboard.url).href);
      await until(`the view ${name}`, async () => shows.test(await textOf(browser)));
      await capture(browser, `dashboard-${name}.png`);
    }
  } finally {
    await dashboard.close();
  }
});

function textOf(browser: Browser): Promise<string> {
  return browser.evaluate<string>("document.body?.innerText ?? ''");
}

async function capture(browser: Browser, name: string): Promise<void> {
  const path = join(ROOT, 'src/docs/images', name);
  const { data } = await browser.send('Page.captureScreenshot', { format: 'png' });
  const picture = Buffer.from(data, 'base64');
  expect(picture.length).toBeLessThan(BYTES_MAX);
  if (process.env['UPDATE'] === '1') writeFileSync(path, picture);
  expect(existsSync(path)).toBe(true);
}

async function fillShop({ shop }: Client): Promise<void> {
  await shop.products.add({ name: 'Blue mug', sku: 'MUG', priceMinor: 1_250, stock: 120 });
  await shop.products.add({ name: 'Teapot', sku: 'POT', priceMinor: 4_900, stock: 40 });
  for (const [at, name] of ['ada', 'ben', 'cleo'].entries()) {
    const email = `${name}@example.org`;
    const registered = await shop.users.register({ name, email, password: 'a long password' });
    if (registered.kind === 'refused') throw new Error(registered.reason);
    const lines = [{ sku: at === 1 ? 'POT' : 'MUG', quantity: at + 1 }];
    await shop.orders.place({ userId: registered.user.userId, lines });
  }
}

/** Stores the data of a small application. */
async function fill(client: Client): Promise<void> {
  for (const retries of [1, 2, 3])
    await client.kv.put('config/checkout', JSON.stringify({ provider: 'bank', retries }));
  await client.kv.put('config/greeting', 'hello');
  await client.kv.put('config/maintenance', 'off');
  const schema = z.object({ id: z.number(), owner: z.string(), createdAt: z.date(), text: z.string() });
  for (const [name, { count, index }] of Object.entries(COLLECTIONS)) {
    const collection = client.collection(
      defineCollection(name, { schema, key: 'id', indexes: { [index]: { on: ['owner'] } } }),
    );
    const documents = Array.from({ length: count }, (_, id) => ({
      id,
      owner: `user-${id}`,
      createdAt: new Date(),
      text: 'a'.repeat(200),
    }));
    await collection.insertMany(documents);
  }
  for (const [name, { sent, running }] of Object.entries(QUEUES)) {
    for (let at = 0; at < sent; at++) await client.queue(name).send('{}');
    await client.queue(name).receive({ max: running, finishMs: TTL_MS });
  }
  for (const [service, count] of Object.entries(SERVICES)) {
    for (let at = 1; at <= count; at++) {
      const instance = { service, id: `${service}-${at}`, address: `10.0.0.${at}`, port: 3000 };
      await client.registry.registerOnce({ ...instance, ttlMs: TTL_MS });
    }
  }
}
