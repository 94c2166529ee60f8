/** The main path of the dashboard, and the storefront of the shop's guide, in each browser. */

import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { GATEWAY_GUIDE } from '../../../../cli/commands/apps/gateway/gateway-guide.ts';
import { serveDashboard } from '../../../../src/apps/dashboard/serve-dashboard.ts';
import { connect } from '../../../../src/client/client.ts';
import { startShop } from '../../../apps/gateway/guards/start-shop.ts';
import { startInstance } from '../../../apps/gateway/proxy/gateway-fixture.ts';
import { ticket, tickets } from '../../../client/collection/fixture.ts';
import { clientOf, setUp } from '../../../client/fixture.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { until } from '../../../support/until.ts';
import { codeBlocks } from '../../manual/pages.ts';
import { Browser } from './browser.ts';
import { openFirefox, type Page } from './firefox.ts';

const BROWSERS = Object.entries({ Chromium: openChromium, Firefox: openFirefox });

async function openChromium(): Promise<Page> {
  const browser = await Browser.open();
  onTestFinished(() => browser[Symbol.asyncDispose]());
  // A headless page is in the background, where no element matches `:focus`.
  await browser.send('Emulation.setFocusEmulationEnabled', { enabled: true });
  return browser;
}

function holds(page: Page, expression: string): Promise<unknown> {
  return until(expression, () => page.evaluate<boolean>(`Boolean(${expression})`));
}

/** Focuses a link or button, which scrolls to it, and presses it. */
function press(page: Page, label: string, within = 'body'): Promise<unknown> {
  const all = `[...document.querySelectorAll('${within} :is(a, button)')]`;
  return holds(
    page,
    `${all}.some((each) => each.textContent === '${label}' && (each.focus(), each.click(), true))`,
  );
}

async function type(page: Page, selector: string, text: string): Promise<void> {
  const field = `document.querySelector('${selector}')`;
  await holds(page, field);
  await page.evaluate(`${field}.value = '${text}'; ${field}.dispatchEvent(new Event('input'))`);
}

test.each(BROWSERS)(
  "in %s, the guide's storefront orders and tracks from another origin",
  async (_, open) => {
    const { client } = await setUp(1);
    const { users, products, orders } = client.shop;
    await users.register({ name: 'ada', email: 'ada@example.org', password: 'correct horse' });
    await products.add({ sku: 'mug-1', name: 'Mug', priceMinor: 1_250, stock: 1 });
    const blocks = codeBlocks('src/docs/guides/shop.md');
    const sample = (wanted: string): string => blocks.find(({ language }) => language === wanted)!.text;
    const origin = await startInstance((_request, response) => {
      const html = sample('html').replace('https://api.example.com', gateway);
      response.setHeader('content-type', 'text/html');
      response.end(html.replace('</script>', 'window.events = events;</script>'));
    });
    const gateway = await startShop(
      client,
      parse(sample('yaml').replace('https://shop.example.com', origin)),
    );
    const page = await open();
    const shows = (state: string) => holds(page, `document.querySelector('output')?.value === '${state}'`);
    await page.goTo(origin);
    await shows('created');
    const { orderId } = (await orders.find()).orders[0]!;
    await orders.pay(orderId);
    await shows('paid');
    await orders.confirm(orderId);
    await shows('confirmed');
    await press(page, 'Log out');
    await holds(page, 'events.readyState === EventSource.CLOSED');
    expect((await products.find('mug-1'))?.sold).toBe(1);
  },
);

test.each(BROWSERS)(
  'in %s, the dashboard shows what was clicked, and keeps the focus and drafts',
  async (_, open) => {
    const cluster = await InProcessCluster.start(1);
    onTestFinished(() => cluster[Symbol.asyncDispose]());
    const client = clientOf([cluster.address(1)]);
    await Promise.all(Array.from({ length: 45 }, (_each, at) => client.kv.put(`k${100 + at}`, 'old')));
    await client.collection(tickets).insert(ticket(1));
    const dashboard = await serveDashboard({
      connect: (access) => connect(cluster.address(1), { ...access, onConnection: () => undefined }),
      guide: GATEWAY_GUIDE,
      signals: false,
    });
    onTestFinished(() => dashboard.close());
    const page = await open();
    await page.goTo(dashboard.url);
    await press(page, 'Keys');
    await press(page, 'k138');
    await holds(page, `document.querySelector('pre[aria-label=Value]')?.getBoundingClientRect().top > 0`);
    await press(page, 'Edit');
    await type(page, 'textarea:focus', 'new');

    page.accepts = false;
    await press(page, 'k139');
    await page.evaluate('history.back()');
    await until('both questions', () => page.dialogs === 2);
    await holds(page, `location.search.endsWith('k138')`);
    await holds(page, `!dispatchEvent(new Event('beforeunload', { cancelable: true }))`);
    await press(page, 'Save');
    await press(page, 'Save', 'dialog[open]');
    await press(page, 'Close', 'dialog:focus-within');
    await press(page, 'Edit', 'section:focus-within');
    expect((await client.kv.get('k138'))?.text()).toBe('new');

    page.accepts = true;
    await press(page, 'Collections');
    await press(page, tickets.name);
    await press(page, 't1', 'table');
    expect(page.dialogs).toBe(2);
    await type(page, '.field input:not([readonly])', 'changed');
    await press(page, 'Shop');
    await holds(page, `document.body.innerText.includes('The shop is not in use')`);
    expect(page.dialogs).toBe(3);
  },
);
