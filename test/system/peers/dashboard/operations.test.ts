/** What an operator asks of a running system, on a laptop and on a phone. */

import axe from 'axe-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { GATEWAY_GUIDE } from '../../../../cli/commands/apps/gateway/gateway-guide.ts';
import { serveDashboard } from '../../../../src/apps/dashboard/serve-dashboard.ts';
import type { RunningServer } from '../../../../src/apps/shared/running-server.ts';
import { parsePermissionText } from '../../../../src/client/auth/permission-text.ts';
import { type Client, connect, defineJob, defineWorkflow } from '../../../../src/index.ts';
import { openShop } from '../../../client/shop-fixture.ts';
import { GuardedCluster, headersOf, tokenOf } from '../../../node/guarded-cluster.ts';
import { captureWarnings } from '../../../support/capture-output.ts';
import { until } from '../../../support/until.ts';
import { AXE_VIOLATIONS, Browser } from './browser.ts';

const PHONE = 390;
const QUIET = { signals: false };

let guarded: GuardedCluster;
let endpoints: readonly string[];
let client: Client;
let dashboard: RunningServer;
let browser: Browser;

beforeAll(async () => {
  const editor = (['read', 'write'] as const).map((may) => parsePermissionText(may, 'kv:config/'));
  [guarded, browser] = await Promise.all([GuardedCluster.start(3, { editor }), Browser.open()]);
  endpoints = guarded.cluster.members.map(({ address }) => address);
  client = connect(endpoints, { token: tokenOf('root'), timeoutMs: 60_000 });
  dashboard = await serveDashboard({
    connect: (access) => connect(endpoints, { ...access, onConnection: () => undefined }),
    guide: GATEWAY_GUIDE,
    ...QUIET,
  });
});

afterAll(async () => {
  await browser[Symbol.asyncDispose]();
  await dashboard.close();
  await client.close();
  await guarded[Symbol.asyncDispose]();
});

async function open(query: string, user = 'root'): Promise<void> {
  await browser.send('Network.setExtraHTTPHeaders', { headers: headersOf(user) });
  await browser.evaluate('document.body?.replaceChildren()');
  await browser.goTo(`${dashboard.url}?${query}`);
}

const visibleText = () => browser.evaluate<string>('document.querySelector("main")?.innerText ?? ""');
const click = (label: string, within = '//main') =>
  browser.on(`${within}//*[self::a or self::button][.="${label}"]`, '(element.click(), true)');

/** Waits until the page shows a text on a laptop and on a phone, is accessible, and hides nothing to the side. */
async function see(pattern: RegExp): Promise<void> {
  for (const width of [1366, PHONE]) {
    await browser.send('Emulation.setDeviceMetricsOverride', {
      width,
      height: 844,
      deviceScaleFactor: 1,
      mobile: false,
    });
    await expect.poll(visibleText).toMatch(pattern);
    await browser.evaluate(`${axe.source}; 0`);
    expect(await browser.evaluate(AXE_VIOLATIONS)).toEqual([]);
    const cut = `[...document.querySelectorAll('html, .panel')].filter((each) => each.scrollWidth > each.clientWidth).length`;
    expect(await browser.evaluate(cut)).toBe(0);
  }
}

test('the costliest client comes first with its whole name, the leader is marked, and each row has a label', async () => {
  await client.leader.transfer(3);
  await using script = connect(endpoints, {
    token: tokenOf('root'),
    name: 'nightly-import',
    timeoutMs: 60_000,
  });
  let isWriting = true;
  const writing = (async () => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- the test ends the loop
    while (isWriting)
      await Promise.all(Array.from({ length: 200 }, (_, at) => script.kv.put(`bulk/${at}`, 'x')));
  })();
  try {
    await open('view=clients');
    await see(/Time[^\n]*\s+nightly-import[^%]*n3 leader/);
    const name = '//tbody/tr[1]/th[starts-with(., "nightly-import")]';
    const lines =
      '((range) => (range.selectNode(element.firstChild), range.getClientRects().length))(new Range())';
    expect(await browser.on(name, lines)).toBe(1);
    expect(await browser.on(name, 'element.getBoundingClientRect().bottom')).toBeLessThan(844);
    await open('view=clients&by=prefix');
    await see(/bulk\/[^]*\(unattributed\)/);
    const labels = '[...document.querySelectorAll("tbody th")].map((each) => each.innerText.trim())';
    expect((await browser.evaluate<string[]>(labels)).filter((label) => /^–?$/.test(label))).toEqual([]);
  } finally {
    isWriting = false;
    await writing;
  }
});

test('an order leads to its subscribed queues, which are listed while empty, and say what history they keep', async () => {
  const { place } = await openShop(client);
  const [orderId, other] = [await place(), await place()];
  const jobs = [
    defineJob('ship'),
    defineJob('mails', { history: 'summary' }),
    defineJob('invoices', { history: 'full' }),
  ];
  for (const job of jobs) await client.shop.subscribe('order-paid', job);
  for (const id of [orderId, other]) await client.shop.orders.pay(id);
  for (const job of jobs) {
    await using _ = client.job(job).work(() => undefined, QUIET);
    await until(`the jobs of ${job.name}`, async () =>
      Object.values(await client.queue(job.name).counts()).every((count) => count === 0),
    );
  }
  await open(`view=shop&order=%23${orderId}`);
  await see(
    /Ready to ship\s+yes[^]*Subscribed queues \(3\)[^]*mails[^]*only summaries[^]*ship[^]*keeps no history/,
  );
  await click('invoices');
  await see(/Runs \(1\)[^]*completed/);
  await browser.on('//tbody//a', '(element.click(), true)');
  await click(String(orderId), '//dl');
  await click('ship');
  await see(/a job for each order-paid\. The queue keeps no history[^]*--history full/);
  await open('view=jobs');
  await see(/Queues[^]*invoices[^]*mails[^]*ship/);
});

test('a retried job that succeeds keeps its dialog, and its page says that it has left the queue', async () => {
  const queue = client.queue('plain');
  const id = await queue.send('{}');
  for (const message of await queue.receive())
    await message.giveBack({ isFinal: true, reason: 'no printer' });
  await using _ = client.job(defineJob('plain')).work(() => undefined, QUIET);
  await open(`view=jobs&queue=plain&run=${id}`);
  await see(/no printer/);
  await click('Cancel run');
  await see(/It gets no further attempt/);
  expect(await visibleText()).not.toMatch(/Signal|undoes/);
  await click('Cancel', '//dialog');
  await click('Retry');
  await click('Retry', '//dialog[contains(., "Retry run")]');
  await see(/left the queue[^]*has succeeded or was deleted[^]*The run will be retried/);
  await click('Close', '//dialog');
  await see(/^(?![^]*Retry)[^]*keeps no history/);
  await open(`view=jobs&queue=plain&run=${id}`);
  await see(/A job that succeeds leaves its queue/);
});

test('the shards of a group whose workers have all died are shown without an owner', async () => {
  captureWarnings();
  const worker = connect(endpoints, { token: tokenOf('root'), timeoutMs: 60_000 });
  const running = worker.locks
    .shards('mailers', 4)
    .run(() => undefined, { id: 'only', ttlMs: 600_000, ...QUIET });
  await open('view=services');
  await see(/mailers\s+(?!no owner)\S+ on .*4: 0-3/);
  await worker.close();
  await Promise.allSettled([running]);
  await see(/mailers\s+no owner\s+4: 0-3/);
});

test("a cancelled run shows its reason, and an undone step the step's own time", async () => {
  const flow = client.workflow(defineWorkflow('trip', { signals: { go: true } }));
  await using _ = flow.work(async (_input, run) => {
    await run.step('book', () => 1, { undo: () => undefined });
    await run.sleep('pause', 20);
    await run.waitFor('go');
  }, QUIET);
  const id = await flow.start({});
  const { steps } = await until('the wait', async () => {
    const run = await flow.getRun(id);
    return run?.steps.at(-1)?.name === 'go' && run;
  });
  await flow.cancel(id, { reason: 'the guest has called' });
  await expect(flow.result(id)).rejects.toThrow('was cancelled');
  await open(`view=jobs&queue=trip&run=${id}`);
  const durationMs = steps[0]!.wallMs - steps[0]!.startedWallMs!;
  const took = durationMs < 1_000 ? `${Math.round(durationMs)} ms` : `${Math.floor(durationMs / 1_000)} s`;
  await see(
    new RegExp(`Reason\\s+the guest has called[^]*book\\s+undone.*\\s${took}[^]*has called\\s+cancelled`),
  );
});

test('a user with one prefix gets a link to it, and commands with endpoints, and a deleted key loses its value', async () => {
  await client.past.keepPrefix('config/', { revisionsMax: 10 });
  await client.kv.put('config/old', 'obsolete');
  await open('view=keys', 'editor');
  await see(/Keys that you may read[^]*config\//);
  await click('config/');
  await click('old');
  await click('Delete');
  await see(new RegExp(`--endpoints ${endpoints.join()}`));
  await open('view=keys&in=config/');
  await see(/obsolete/);
  await client.kv.delete('config/old');
  await see(/^(?![^]*obsolete)[^]*old\s*deleted/);
});

test("a gateway's revisions show their messages, and an unknown view is the whole overview", async () => {
  await client.gateway.apply({ shop: false }, { base: 0, message: 'Close the shop' });
  await open('view=configuration');
  await see(/1 line added[^]*Close the shop/);
  await client.registry.registerOnce({ service: 'search', address: '127.0.0.1', port: 1, ttlMs: 600_000 });
  await open('view=overview');
  await see(/search[^]*revision 1/);
  expect(browser.messages).toEqual([]);
});
