/**
 * Shows the dashboard with a small team's data. This command regenerates the manual's screenshot: `UPDATE=1 npm run
 * test:browser -- test/system/peers/dashboard/picture.test.ts`
 */

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { GATEWAY_GUIDE } from '../../../../cli/commands/apps/gateway/gateway-guide.ts';
import { serveDashboard } from '../../../../src/apps/dashboard/serve-dashboard.ts';
import { type Client, connect } from '../../../../src/client/client.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { until } from '../../../support/until.ts';
import { ROOT } from '../../manual/pages.ts';
import { Browser } from './browser.ts';

const PICTURE = join(ROOT, 'src/docs/images/dashboard.png');
const BYTES_MAX = 150_000;
const WINDOW = { width: 1366, height: 900, deviceScaleFactor: 1, mobile: false };
/** Longer than the test takes, so that no instance needs a heartbeat. */
const TTL_MS = 600_000;
/** Number of keys written sequentially, so that the nodes have traffic to show. */
const PUTS = 500;
const SERVICES = { search: 3, payments: 2, mails: 2, reports: 1 };

test('a screenshot of the dashboard shows that one of four services has failed', async () => {
  await using cluster = await InProcessCluster.start(3);
  await using browser = await Browser.open();
  const endpoints = cluster.members.map(({ address }) => address);
  await using client = connect(endpoints);
  await fill(client);
  const dashboard = await serveDashboard({
    connect: (access) => connect(endpoints, { ...access, onConnection: () => undefined }),
    guide: GATEWAY_GUIDE,
    signals: false,
  });
  try {
    await browser.send('Emulation.setDeviceMetricsOverride', WINDOW);
    await browser.send('Emulation.setScrollbarsHidden', { hidden: true });
    await browser.goTo(dashboard.url);
    await until({ what: 'the data of all parts of the page', timeoutMs: 30_000 }, async () => {
      const text = await browser.evaluate<string>("document.body?.innerText ?? ''");
      return /mails has no healthy instance; search-next has a route[^]*Routes without instances[^]*tenth of all searches/.test(
        text,
      )
        ? text
        : undefined;
    });
    const { data } = await browser.send('Page.captureScreenshot', { format: 'png' });
    const picture = Buffer.from(data, 'base64');
    expect(picture.length).toBeLessThan(BYTES_MAX);
    if (process.env['UPDATE'] === '1') writeFileSync(PICTURE, picture);
    expect(existsSync(PICTURE)).toBe(true);
  } finally {
    await dashboard.close();
  }
});

/** Stores sample data for a team with four services. */
async function fill(client: Client): Promise<void> {
  for (let at = 0; at < PUTS; at++) await client.kv.put(`sessions/${at}`, 'a'.repeat(200));
  for (const [service, count] of Object.entries(SERVICES)) {
    for (let at = 1; at <= count; at++) {
      const instance = { service, id: `${service}-${at}`, address: `10.0.0.${at}`, port: 3000 };
      await client.registry.registerOnce({ ...instance, ttlMs: TTL_MS });
    }
  }
  const output = 'mail.example.org does not answer';
  const checks = [{ id: 'smtp', name: 'mail server', status: 'critical', output }] as const;
  for (const id of ['mails-1', 'mails-2'])
    await client.registry.heartbeat('mails', id, { status: 'critical', checks });
  const routes = [{ path: '/search/*', to: 'search' }];
  await client.gateway.apply({ routes }, { base: 0, author: 'ann', message: 'the first routes' });
  const split = [{ path: '/search/*', to: { search: 90, 'search-next': 10 } }];
  const message = 'a tenth of all searches tries the new version';
  await client.gateway.apply({ routes: split }, { base: 1, author: 'bob', message });
}
