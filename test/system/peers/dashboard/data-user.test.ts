/** The dashboard for a support user, whose role reads only an application's data. */

import { randomUUID } from 'node:crypto';
import axe from 'axe-core';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { parsePermissionText } from '../../../../src/client/auth/permission-text.ts';
import { connect, defineCollection, defineJob, defineWorkflow } from '../../../../src/index.ts';
import { serve } from '../../../apps/dashboard/dashboard-fixture.ts';
import { GuardedCluster, headersOf, tokenOf } from '../../../node/guarded-cluster.ts';
import { captureWarnings } from '../../../support/capture-output.ts';
import { AXE_VIOLATIONS, Browser } from './browser.ts';

const OUTAGE = /leader is unknown|no leader|nodes respond|unavailable|refuses|0 of |rights/;
const RUN = `booking-${randomUUID()}-${randomUUID()}`;

const retryMs = (attempt: number) => (attempt < 2 ? 1 : 3_600_000);

const fail = (message: string) => () => Promise.reject(new Error(message));

test('a role that may only use data finds its collections, queues and runs, and sees only real outages', async () => {
  captureWarnings();
  const grants = [
    'collection:app.*',
    'collection:app.bookings',
    'collection:no such',
    'queue:app.*',
    'queue:mail',
  ];
  const sue = grants.map((text) => parsePermissionText('read', text));
  await using guarded = await GuardedCluster.start(3, { sue });
  await using root = connect(guarded.cluster.address(1), { token: tokenOf('root'), timeoutMs: 60_000 });
  const ids = Object.fromEntries(
    ['guestId', 'roomId', 'hotelId', 'paymentId'].map((name) => [name, randomUUID()]),
  );
  for (const name of ['app.bookings', 'secrets'])
    await root
      .collection(defineCollection(name, { schema: z.looseObject({ id: z.string() }), key: 'id' }))
      .insert({ id: RUN, ...ids, nights: 3, status: 'confirmed' });
  await root.queue('secrets').send('');
  const booking = root.workflow(defineWorkflow('app.booking', {}));
  booking.work((_, run) => run.step('charge', fail('card declined')), { signals: false, retryMs });
  await booking.start({}, { id: RUN });
  const mail = root.job(defineJob('mail'));
  mail.work(fail('no mail server'), { signals: false, retryMs });
  await mail.send({});

  const dashboard = await serve(guarded.cluster);
  await using browser = await Browser.open();
  await browser.send('Network.setExtraHTTPHeaders', { headers: headersOf('sue') });
  await browser.send('Emulation.setDeviceMetricsOverride', {
    width: 1100,
    height: 800,
    deviceScaleFactor: 1,
    mobile: false,
  });
  const text = () => browser.evaluate<string>('document.body?.innerText ?? ""');
  const visit = async (query: string, ...expected: readonly string[]) => {
    await browser.goTo(`${dashboard.url}?${query}`);
    for (const each of ['The cluster serves requests', ...expected]) await expect.poll(text).toContain(each);
    expect(await text()).not.toMatch(OUTAGE);
    expect(await text()).not.toContain('secrets');
    const hidden = `[...document.querySelectorAll('.panel')].filter((each) => each.scrollWidth > each.clientWidth).length`;
    expect(await browser.evaluate(hidden)).toBe(0);
  };

  await visit(
    '',
    '2 queues have 2 jobs that keep failing',
    '1 job keeps failing: charge: card declined',
    'no mail server',
    'app.bookings',
    'you need the role observer',
    'you need a role with --read registry',
  );
  await browser.evaluate(`${axe.source}; 0`);
  expect(await browser.evaluate(AXE_VIOLATIONS)).toEqual([]);
  await visit('view=collections', 'app.bookings');
  await visit('view=collections&collection=app.bookings', 'confirmed');
  await visit('view=jobs', 'app.booking', 'mail');
  await visit('view=jobs&queue=app.booking', RUN);
  await visit(`view=jobs&find=${RUN}`, 'card declined');
  await visit(
    'view=collections&collection=billing',
    'ask an administrator for a role with --read collection:billing',
  );
  for (const view of ['keys', 'routes', 'configuration', 'shop', 'requests'])
    await visit(`view=${view}`, 'Permission denied', 'for a role with --read');
  for (const view of ['services', 'traffic']) await visit(`view=${view}`, '--read registry');

  await root.close();
  await Promise.all([2, 3].map((id) => guarded.cluster.stop(id)));
  await expect.poll(text).toContain('The cluster does not serve requests');
});
