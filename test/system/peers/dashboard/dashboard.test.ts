import axe from 'axe-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { GATEWAY_GUIDE } from '../../../../cli/commands/apps/gateway/gateway-guide.ts';
import { createProgram } from '../../../../cli/program.ts';
import { DASHBOARD_LIMITS } from '../../../../src/apps/dashboard/dashboard-limits.ts';
import { serveDashboard } from '../../../../src/apps/dashboard/serve-dashboard.ts';
import type { RunningServer } from '../../../../src/apps/shared/running-server.ts';
import { type Client, connect } from '../../../../src/client/client.ts';
import { defineJob } from '../../../../src/client/jobs/define-job.ts';
import { defineWorkflow } from '../../../../src/client/workflows/define-workflow.ts';
import { serve } from '../../../apps/dashboard/dashboard-fixture.ts';
import { fill, ticket, tickets } from '../../../client/collection/fixture.ts';
import { PublishedNode } from '../../../client/published-node.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { until } from '../../../support/until.ts';
import { commandLineError } from '../../manual/commands.ts';
import { AXE_VIOLATIONS, Browser } from './browser.ts';

const TIMEOUT_MS = 60_000;
/** More than the number of links and fields on any page. */
const TABS_MAX = 100;
/** An id in the form that the service kit generates. */
const API = '0c8a2072-3d79-49bf-89a4-052ab00dcecf';
const MARKUP = '<img src=x onerror=console.log(1)>';

let cluster: InProcessCluster;
let client: Client;
let dashboard: RunningServer;
let browser: Browser;

beforeAll(async () => {
  [cluster, browser] = await Promise.all([InProcessCluster.start(3), Browser.open()]);
  const endpoints = cluster.members.map(({ address }) => address);
  client = connect(endpoints, { timeoutMs: TIMEOUT_MS });
  await client.registry.registerOnce({
    service: 'web',
    id: '1',
    address: '10.0.0.1',
    port: 80,
    ttlMs: 600_000,
  });
  const checks = [{ id: 'disk', name: MARKUP, status: 'critical', output: MARKUP }] as const;
  await client.registry.registerOnce({
    service: 'api',
    id: API,
    address: '10.0.0.1',
    port: 81,
    ttlMs: 600_000,
    checks,
  });
  await client.registry.heartbeat('api', API, { status: 'critical', checks });
  const change = { author: MARKUP, message: MARKUP };
  const route = { path: '/search', to: 'web' };
  await client.gateway.apply({ shop: true, routes: [route] }, { base: 0, ...change });
  await client.gateway.apply({ shop: true, routes: [{ ...route, timeout: '3s' }] }, { base: 1, ...change });
  await client.kv.put('config/app', '{"on":true}', { ttlMs: 600_000 });
  await client.kv.put(`config/${MARKUP}`, MARKUP);
  await client.kv.put(Uint8Array.of(0, 255), Uint8Array.of(255, 0));
  await client.shop.products.add({ name: `Mug ${MARKUP}`, priceMinor: 100, stock: 0 });
  const condition = {
    name: 'disk-slow',
    subject: MARKUP,
    severity: 'warning',
    text: MARKUP,
    waitMs: 0,
  } as const;
  await client.alerts.report('test', [condition], { ttlMs: 600_000 });
  await client.queue(MARKUP).send(MARKUP);
  for (const message of await client.queue(MARKUP).receive())
    await message.giveBack({ isFinal: true, reason: MARKUP });
  const shards = client.locks.shards(MARKUP, 12);
  void shards.run(() => undefined, { id: MARKUP, ttlMs: 600_000, signals: false });
  await makeReports();
  await fill(client.collection(tickets), 30);
  await client.collection(tickets).insert(ticket(30, { id: MARKUP, email: MARKUP }));
  dashboard = await serveDashboard({
    connect: (access) => connect(endpoints, { ...access, onConnection: () => undefined }),
    guide: GATEWAY_GUIDE,
    signals: false,
  });
});

/** Creates a scheduled job queue with one running job and one failed job. */
async function makeReports(): Promise<void> {
  const report = defineJob('report', { everyMs: 3_600_000 });
  const queue = client.queue('report');
  await queue.send('{}');
  const options = { retryMs: () => undefined, signals: false };
  const worker = client.job(report).work(() => expect.fail('no printer'), options);
  await until({ what: 'a failed job', timeoutMs: TIMEOUT_MS }, async () => {
    const { counts, schedule } = await queue.summary();
    return counts.failed === 1 && schedule !== undefined ? true : undefined;
  });
  await worker.close();
  await queue.send('{"page":1}');
  for (const message of await queue.receive({ finishMs: 600_000 }))
    await message.extend(600_000, { progress: '2 of 3' });
}

afterAll(async () => {
  await browser[Symbol.asyncDispose]();
  await dashboard.close();
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

const textOf = (selector: string): Promise<string> =>
  browser.evaluate(`document.querySelector(${JSON.stringify(selector)})?.textContent ?? ''`);

/** Waits until an element of the page contains a text. */
const untilText = (selector: string, wanted: RegExp): Promise<string> =>
  until({ what: `${wanted} in ${selector}`, timeoutMs: TIMEOUT_MS }, async () => {
    const text = await textOf(selector);
    return wanted.test(text) ? text : undefined;
  });

test('the dashboard leads with the leader and the problems, and escapes markup in names', async () => {
  const leader = await cluster.leader();
  await browser.goTo(dashboard.url);
  const sentence = `n${leader} is the leader, 3 of 3 nodes respond, and api has no healthy instance; 2 queues have 2 dead letters; an alert is firing.`;
  // On a busy host, a node can miss the timeout of one poll.
  await expect.poll(() => textOf('h1')).toBe(sentence);
  expect(await untilText('section tbody', /api/)).toContain(MARKUP);
  expect(await browser.evaluate('document.querySelectorAll("img").length')).toBe(0);
});

/** The URL of each view, and a text that appears once its data has loaded. */
const VIEWS: readonly (readonly [address: string, selector: string, text: RegExp])[] = [
  ['?', 'main', /api.*disk-slow.*revision 2/s],
  ['?view=services&service=api', 'tbody', /fails a health check/],
  ['?view=services', 'main', /Owners of shards.*<img.*<img.*12: 0-11/s],
  ['?view=routes&try=GET+/v1/orders/7', '.card', /orders\/\* matches/],
  ['?view=traffic', 'main', /Nodes \(3\)/],
  ['?view=configuration&revision=2', '.diff', /\d\s*\+.*3s/],
  ['?view=keys&in=config/&key=config/app', 'pre', /"on": true/],
  ['?view=keys', 'tbody', /hex:00ff.*hex:ff00/],
  ['?view=collections', 'tbody', /tickets.*31/s],
  ['?view=collections&collection=tickets&index=byStatus&order=descending', 'main', /<img.*unique on email/s],
  [
    `?view=collections&collection=tickets&key=${encodeURIComponent(JSON.stringify(MARKUP))}`,
    'main',
    /<img.*created.*<img/s,
  ],
  ['?view=jobs', 'tbody', /<img.*report/s],
  ['?view=jobs&queue=report', 'main', /runs at every.*next at.*no printer.*2 of 3/s],
  [`?view=jobs&queue=${encodeURIComponent(MARKUP)}`, 'main', /Runs \(1\).*<img/s],
  ['?view=shop', 'main', /No product is oversold.*Mug/s],
  ['?view=clients', 'main', /Share of each node's time.*unattributed/s],
  ['?view=requests', 'main', /No gateway is running/],
];

test.each(VIEWS)(
  'axe finds no violation at a width of 360 px, in light and dark mode, at %s',
  async (address, ...expected) => {
    await browser.goTo(new URL(address, dashboard.url).href);
    await untilText(...expected);
    const size = { width: 360, height: 700, deviceScaleFactor: 1, mobile: false };
    await browser.send('Emulation.setDeviceMetricsOverride', size);
    await browser.evaluate(`${axe.source}; 0`);
    for (const value of ['light', 'dark']) {
      const features = [{ name: 'prefers-color-scheme', value }];
      await browser.send('Emulation.setEmulatedMedia', { features });
      expect(await browser.evaluate(AXE_VIOLATIONS)).toEqual([]);
      expect(await browser.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(360);
    }
  },
);

/** Presses Tab until an element has the focus. */
async function tabTo(selector: string): Promise<void> {
  for (let presses = 0; presses < TABS_MAX; presses++) {
    await browser.press('Tab');
    if (await browser.evaluate(`document.activeElement.matches(${JSON.stringify(selector)})`)) return;
  }
  expect.fail(`Tab does not reach ${selector}`);
}

test('a user can filter and pause by keyboard, and the URL contains the filter', async () => {
  await browser.goTo(dashboard.url);
  await untilText('section caption', /2/);
  await tabTo('input[type=search]');
  for (const letter of 'web') await browser.press(letter, letter);
  expect(await untilText('section caption', /1 of 2/)).toBe('Services (1 of 2)');
  expect(await browser.evaluate('location.search')).toBe('?q=web');
  await tabTo('.controls button');
  await browser.press('Enter', '\r');
  expect(await textOf('button[aria-pressed=true]')).toBe('Pause');
  await browser.press('Enter', '\r');
  expect(await textOf('button[aria-pressed=true]')).toBe('');
});

test('a user can open another view and a service by keyboard, and go back', async () => {
  await browser.goTo(dashboard.url);
  await untilText('section caption', /2/);
  await tabTo('nav a[href="?view=services"]');
  await browser.press('Enter', '\r');
  expect(await untilText('nav [aria-current=page]', /Services/)).toBe('Services');
  await tabTo('tbody a');
  await browser.press('Enter', '\r');
  await untilText('caption', /Instances of api \(1\)/);
  expect(await browser.evaluate('location.search')).toBe('?view=services&service=api');
  await browser.evaluate('history.go(-2)');
  expect(await untilText('nav [aria-current=page]', /Overview/)).toBe('Overview');
});

test("a displayed command omits a member's address that leads to another cluster", async () => {
  await using node = new PublishedNode(`127.0.0.1:${(await freePorts(1))[0]}`, cluster.address(1));
  await node.start();
  const instance = { service: 'web', id: '1', address: '10.0.0.1', port: 80, ttlMs: 600_000 };
  await node.use(({ registry }) => registry.registerOnce(instance));
  const published = await serveDashboard({
    connect: (access) => connect(node.endpoint, { ...access, onConnection: () => undefined }),
    guide: GATEWAY_GUIDE,
    signals: false,
  });
  try {
    await using own = await Browser.open();
    const text = (): Promise<string> => own.evaluate('document.body.textContent');
    await own.goTo(new URL('?view=services&service=web', published.url).href);
    await expect.poll(text).toMatch(/1 of 1 nodes respond.*passing/s);
    await own.evaluate("document.querySelector('tbody button').click()");
    await expect.poll(text).toContain(`drain --endpoints ${node.endpoint} -- web 1`);
  } finally {
    await published.close();
  }
});

test('each area of an unused cluster says what it is, and shows a valid first command', async () => {
  await using empty = await InProcessCluster.start(1);
  const unused = await serve(empty);
  const program = await createProgram('');
  await using own = await Browser.open();
  for (const view of [
    'keys',
    'collections',
    'jobs',
    'shop',
    'services',
    'routes',
    'configuration',
    'requests',
  ]) {
    await own.goTo(`${unused.url}?view=${view}`);
    const command = await until(view, () =>
      own.evaluate<string | undefined>(
        `location.search.endsWith('${view}') && document.querySelector('.getting-started pre')?.textContent`,
      ),
    );
    expect(await own.evaluate('document.querySelectorAll("table").length')).toBe(0);
    expect(commandLineError(command, program)).toBeUndefined();
  }
  await own.evaluate(`${axe.source}; 0`);
  expect(await own.evaluate(AXE_VIOLATIONS)).toEqual([]);
});

test('a change first shows its command, and can be made by keyboard alone', async () => {
  await browser.goTo(new URL('?view=services&service=web', dashboard.url).href);
  await untilText('tbody', /passing/);
  await tabTo('tbody button');
  await browser.press('Enter', '\r');
  expect(await untilText('dialog pre', /drain/)).toMatch(
    /^npx kvorum service drain --endpoints \S+ -- web 1$/,
  );
  await browser.evaluate(`${axe.source}; 0`);
  expect(await browser.evaluate(AXE_VIOLATIONS)).toEqual([]);
  expect(await client.registry.lookup('web')).toMatchObject([{ status: 'passing' }]);
  await tabTo('dialog .main');
  await browser.press('Enter', '\r');
  await untilText('dialog [role=status]', /no new requests/);
  expect(await client.registry.lookup('web')).toMatchObject([{ status: 'draining' }]);
});

test('the page of a queue shows the steps of a workflow, and a user can send the signal that it waits for', async () => {
  const order = client.workflow(defineWorkflow('order', { signals: { paid: true } }));
  await using _ = order.work(
    async (__, run) => {
      await run.step('charge', () => undefined);
      await run.waitFor('paid', { timeoutMs: 86_400_000 });
    },
    { signals: false },
  );
  await order.start({});
  await browser.goTo(new URL('?view=jobs&queue=order', dashboard.url).href);
  expect(await untilText('main', /signal paid, until /)).toContain('charge');
  await tabTo('tbody a');
  await browser.press('Enter', '\r');
  await untilText('tbody', /charge.*done.*paid.*waiting/s);
  await tabTo('form .main');
  await browser.press('Enter', '\r');
  await tabTo('dialog .main');
  await browser.press('Enter', '\r');
  await untilText('tbody', /paid.*signalled/s);
  await untilText('.tag', /completed/);
});

test('a user can page through the documents of an index by keyboard', async () => {
  await browser.goTo(new URL('?view=collections&collection=tickets', dashboard.url).href);
  await untilText('main', /Documents by id \(25 of 31\)/);
  await tabTo('a[href$="index=byStatus"]');
  await browser.press('Enter', '\r');
  await untilText('.grid thead', /^idstatus/);
  await tabTo('a[rel=next]');
  await browser.press('Enter', '\r');
  expect(await untilText('main', /Documents by byStatus \(6 of 31\)/)).toMatch(/t25.*t29.*<img/s);
  expect(await browser.evaluate('document.querySelectorAll("img, a[rel=next]").length')).toBe(0);
});

test('a filter that covers only a part of the rows says so', async () => {
  await browser.goTo(new URL('?view=keys&in=config/&q=zzz', dashboard.url).href);
  await untilText('caption', /\(0 of 2\) Searched only 2 rows: the names at this level/);
});

test('a user can retry failed jobs by keyboard', async () => {
  await browser.goTo(new URL('?view=jobs&queue=report', dashboard.url).href);
  await untilText('main', /no printer/);
  await tabTo('.card button');
  await browser.press('Enter', '\r');
  expect(await untilText('dialog pre', /return/)).toMatch(
    /^npx kvorum queue return --endpoints \S+ -- report$/,
  );
  await tabTo('dialog .main');
  await browser.press('Enter', '\r');
  await untilText('dialog [role=status]', /One job will be retried/);
  expect(await client.queue('report').counts()).toMatchObject({ ready: 1, failed: 0 });
});

test("the page's headline changes after the leader stops, and the limits allow that within 3 s", async () => {
  const { pollMs, responseTimeoutMs, collectMs } = DASHBOARD_LIMITS;
  expect(pollMs + responseTimeoutMs + collectMs).toBeLessThan(3_000);
  const leader = await cluster.leader();
  void cluster.stop(leader);
  await untilText('h1', new RegExp(`2 of 3 nodes respond, and n${leader} does not respond`));
  expect(await untilText('h1', /^n\d is the leader/)).not.toContain(`n${leader} is the leader`);
});

test('the page sends requests only to its own server, and writes nothing to the console', async () => {
  expect(browser.requests.filter((url) => !url.startsWith(dashboard.url))).toEqual([]);
  expect(browser.messages).toEqual([]);
});

test('while no node responds, unknown values are shown as unknown', async () => {
  await browser.goTo(dashboard.url);
  await untilText('.tiles', /Healthy services/);
  await Promise.all([1, 2, 3].map((id) => cluster.stop(id)));
  await untilText('.tiles', /Healthy services\s*unknown.*Open alerts\s*unknown/s);
  await browser.goTo(new URL('?view=keys', dashboard.url).href);
  await untilText('h1', /No node responds/);
  await untilText('caption', /All keys\s+\(unknown\)/);
});
