/** The everyday tasks of an application's developer. With `THOROUGH=1`, there are 100,000 documents and 10,000 runs. */

import { randomUUID } from 'node:crypto';
import axe from 'axe-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { z } from 'zod';
import { GATEWAY_GUIDE } from '../../../../cli/commands/apps/gateway/gateway-guide.ts';
import { serveDashboard } from '../../../../src/apps/dashboard/serve-dashboard.ts';
import type { RunningServer } from '../../../../src/apps/shared/running-server.ts';
import { parsePermissionText } from '../../../../src/client/auth/permission-text.ts';
import { type Client, connect } from '../../../../src/client/client.ts';
import { defineCollection } from '../../../../src/client/collection/define-collection.ts';
import { defineWorkflow } from '../../../../src/client/workflows/define-workflow.ts';
import { ticket, tickets } from '../../../client/collection/fixture.ts';
import { GuardedCluster, headersOf, tokenOf } from '../../../node/guarded-cluster.ts';
import { cases } from '../../../support/cases.ts';
import { until } from '../../../support/until.ts';
import { AXE_VIOLATIONS, Browser } from './browser.ts';

const DOCUMENTS = cases(10) === 10 ? 100_000 : 500;
const RUNS = DOCUMENTS / 10;
const INTERACTIONS_MAX = 5;
/** A user and a failed run that are on no first page. */
const USER = DOCUMENTS - 7;
const FAILED = `order-${RUNS - 10}`;

const schema = z.object({
  id: z.number(),
  email: z.string(),
  name: z.string(),
  zip: z.string(),
  credit: z.bigint(),
  createdAt: z.date(),
  avatar: z.instanceof(Uint8Array),
  roles: z.array(z.string()),
});
const users = defineCollection('users', {
  schema,
  key: 'id',
  indexes: { byEmail: { on: ['email'], unique: true } },
});
const order = defineWorkflow('order', { history: 'full' });

function user(id: number): z.input<typeof schema> {
  const typed = { credit: 2n ** 60n, createdAt: new Date(1.8e12 + id), avatar: Uint8Array.of(0, 255) };
  return {
    id,
    email: `user${id}@example.com`,
    name: `User ${id}`,
    zip: '10115',
    ...typed,
    roles: ['member'],
  };
}

let guarded: GuardedCluster;
let client: Client;
let dashboard: RunningServer;
let browser: Browser;
let interactions = 0;
let isBankDown = true;

beforeAll(async () => {
  const reader = ['kvorum-collection', 'kvorum-queue', 'cluster'].map(
    (machine) => ({ machine, may: 'read', from: '' }) as const,
  );
  const packer = [parsePermissionText('read', 'shop:orders')];
  [guarded, browser] = await Promise.all([GuardedCluster.start(1, { reader, packer }), Browser.open()]);
  const address = guarded.cluster.address(1);
  client = connect(address, { token: tokenOf('root'), timeoutMs: 60_000 });
  await client.collection(users).insertMany(Array.from({ length: DOCUMENTS }, (_, id) => user(id)));
  await runOrders();
  dashboard = await serveDashboard({
    connect: (access) => connect(address, { ...access, onConnection: () => undefined }),
    guide: GATEWAY_GUIDE,
    signals: false,
  });
});

afterAll(async () => {
  await browser[Symbol.asyncDispose]();
  await dashboard.close();
  await client.close();
  await guarded[Symbol.asyncDispose]();
});

/** Runs the workflows, of which every tenth fails. */
async function runOrders(): Promise<void> {
  client.workflow(order).work(
    async (_, run) => {
      await run.step('reserve', () => ({ seats: 2 }));
      await run.sleep('grace period', 100);
      await run.step(
        'charge',
        () => {
          if (isBankDown && run.customId?.endsWith('0')) throw new Error('the bank does not respond');
        },
        { attempts: 1 },
      );
    },
    { signals: false, concurrency: 100 },
  );
  for (let from = 0; from < RUNS; from += 50)
    await Promise.all(
      Array.from({ length: 50 }, (_, at) => client.workflow(order).start({}, { id: `order-${from + at}` })),
    );
  await until({ what: 'the end of all runs', timeoutMs: 240_000 }, async () => {
    const { failed, ...others } = await client.queue('order').counts();
    return Object.values(others).every((count) => count === 0) ? failed : undefined;
  });
}

async function open(name: string, address = ''): Promise<void> {
  await browser.send('Network.setExtraHTTPHeaders', { headers: headersOf(name) });
  await browser.goTo(dashboard.url + address);
  interactions = 0;
}

const on = <Value>(path: string, expression: string): Promise<Value> => browser.on(path, expression);
const see = (text: string): Promise<string> => on(`//main[contains(., "${text}")]`, 'element.innerText');

/** One interaction: a click on a link or button. */
async function click(label: string, within = ''): Promise<void> {
  await on(`${within}//*[self::a or self::button][.="${label}"]`, '(element.click(), true)');
  interactions++;
}

/** One interaction: replaces the text of a field, and presses Enter. */
async function enter(label: string, text: string): Promise<void> {
  await on(
    `//input[@aria-label="${label}" or parent::label[starts-with(., "${label}")]]`,
    '(element.focus(), element.select(), true)',
  );
  await browser.send('Input.insertText', { text });
  await browser.press('Enter', '\r');
  interactions++;
}

/** Checks the page's accessibility and width on a laptop and on a phone, in light and dark mode. */
async function checkPage(): Promise<void> {
  await browser.evaluate(`${axe.source}; 0`);
  for (const width of [390, 1366])
    for (const value of ['light', 'dark']) {
      await browser.send('Emulation.setDeviceMetricsOverride', {
        width,
        height: 900,
        deviceScaleFactor: 1,
        mobile: false,
      });
      await browser.send('Emulation.setEmulatedMedia', {
        features: [{ name: 'prefers-color-scheme', value }],
      });
      expect(await browser.evaluate(AXE_VIOLATIONS)).toEqual([]);
      expect(await browser.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width);
    }
}

test('a read-only user sees documents and runs, and can change neither', async () => {
  const before = await client.queue('order').getRun(FAILED);
  const confirm = async (label: string): Promise<void> => {
    await click(label, '//dialog');
    await on('//dialog/*[@role="status"][contains(., "DENIED")]', 'true');
    await click('Cancel', '//dialog');
    await on('//body[not(.//dialog)]', 'true');
  };
  await open('reader', `?view=collections&collection=users&key=${USER}`);
  await click('Delete');
  await confirm('Delete');
  await enter('Value of name', 'Mallory');
  await confirm('Save');
  await open('reader', `?view=jobs&queue=order&run=${FAILED}`);
  for (const label of ['Retry', 'Cancel run']) {
    await click(label);
    await confirm(label);
  }
  await enter('Signal', 'paid');
  await confirm('Send signal');
  expect(await client.collection(users).get(USER)).toEqual(user(USER));
  expect(await client.queue('order').getRun(FAILED)).toEqual(before);
});

test('a user is found by e-mail and corrected within five interactions', async () => {
  await open('root');
  await click('Collections');
  await click('users', '//main[.//h2="Collections"]');
  await see('Documents by id');
  await checkPage();
  await enter('Search', `user${USER}@example.com`);
  await enter('Value of zip', '80331');
  await see('does not run derive');
  await checkPage();
  await click('Save', '//dialog');
  await see('The document was saved.');
  expect(interactions).toBeLessThanOrEqual(INTERACTIONS_MAX);
  expect(await client.collection(users).get(USER)).toEqual({ ...user(USER), zip: '80331' });
  await click('Close');
  expect(
    await on('//*[@class="added"][contains(., "80331")][not(ancestor::dialog)]/..', 'element.textContent'),
  ).toContain('4- zip: "10115"4+ zip: "80331"');
  await checkPage();
});

test('an edit does not overwrite a concurrent change, and a document can lose a field and be deleted', async () => {
  const collection = await client.collections.open('users');
  await client.collection(users).insert(user(-1));
  await open('root', '?view=collections&collection=users&key=-1');
  await enter('Value of name', 'Mine');
  await collection.update(-1, { name: 'Theirs' });
  await click('Save', '//dialog');
  await see('was changed or deleted in the meantime');
  await click('Cancel');
  await see('has changed since you began to edit');
  await click('Discard');
  await click('Remove', '//*[span="zip"]');
  await enter('New field', 'age');
  await on(
    '//select[@aria-label="Type of age"]',
    "(element.value = 'number', element.dispatchEvent(new Event('change')))",
  );
  await enter('Value of age', 'abc');
  await see('age must be a number');
  await on('//body[not(.//dialog)][not(.//button[.="Save"])]', 'true');
  await enter('Value of age', '42');
  await on('//label[contains(., "Ignore the schema")]/input', '(element.click(), true)');
  await click('Save');
  await click('Save', '//dialog');
  await see('The document was saved.');
  expect(await collection.get(-1)).toEqual({ ...user(-1), name: 'Theirs', zip: undefined, age: 42 });
  await see('has changed since you began to edit');
  await click('Close');
  await click('Delete');
  await click('Delete', '//dialog');
  await see('This document does not exist.');
  expect(await collection.get(-1)).toBeUndefined();
});

test('the form shows a wrong enum value while the user types, and saves it only with the override', async () => {
  await client.collection(tickets).ready();
  await client.collection(tickets).insert(ticket(1));
  await open('root', '?view=collections&collection=tickets&key="t1"');
  await enter('Value of status', 'dnoe');
  expect(await see('status must be')).toContain('"open" or "done", not "dnoe"');
  await on('//body[not(.//dialog)][not(.//button[.="Save"])]', 'true');
  await checkPage();
  await on('//label[contains(., "Ignore the schema")]/input', '(element.click(), true)');
  await click('Save');
  await see('update --force');
  await click('Save', '//dialog');
  await see('The document was saved.');
  expect(await client.collection(tickets).get('t1')).toEqual(ticket(1, { status: 'dnoe' }));
  await client.collections.drop('tickets');
});

test('the filters search all documents and all runs', async () => {
  await open('root', '?view=collections&collection=users');
  await enter('Search', `User ${USER}`);
  expect(await see(`Searched all ${DOCUMENTS.toLocaleString('en')} documents`)).toContain(`user${USER}@`);
  await on('//summary[.="Range of id"]', '(element.click(), true)');
  await enter('id =', '3');
  await see('Searched all 1 document of');
  await open('root', '?view=jobs&queue=order');
  await see('the bank does not respond');
  await checkPage();
  await enter('Filter', `order-${RUNS - 1}`);
  expect(await see(`Searched all ${RUNS.toLocaleString('en')} runs`)).toMatch(/Runs \(1\)[^]*completed/);
});

test('a failed workflow is found by its ID, shows its cause, and is retried within five interactions', async () => {
  await open('root');
  await see(`the queue order has ${RUNS / 10} dead letters`);
  await see('Queues (1)');
  await checkPage();
  await click('Jobs');
  await enter('Run ID', FAILED);
  expect(await see('The step charge failed')).toMatch(
    /the bank does not respond[^]*at .*\.test\.ts[^]*reserve[^]*"seats":2[^]*grace period[^]*charge\s+in doubt/,
  );
  await checkPage();
  isBankDown = false;
  await click('Retry');
  await click('Retry', '//dialog');
  await see('The run will be retried.');
  expect(interactions).toBeLessThanOrEqual(INTERACTIONS_MAX);
  await on('//*[contains(@class, "tag")][.="completed"]', 'true');
  expect((await client.queue('order').counts()).failed).toBe(RUNS / 10 - 1);
  expect(browser.messages).toEqual([]);
});

test('a run links to its child, whose step runs now, and is retried from a step', async () => {
  const [trip, booking] = [defineWorkflow('trip'), defineWorkflow('booking')];
  const options = { signals: false, retryMs: () => 3_600_000 };
  let prices = 0;
  await using _children = client
    .workflow(booking)
    .work(
      (_, run) =>
        run.step('book', ({ attempt }) => (attempt === 1 ? Promise.reject(new Error('timed out')) : 1)),
      options,
    );
  await using _parents = client.workflow(trip).work(async (_, run) => {
    await run.child('hotel', booking, {});
    if ((await run.step('price', () => ++prices, { undo: () => {} })) === 1) throw new Error('a wrong price');
  }, options);
  const id = await client.workflow(trip).start({});
  await open('root', `?view=jobs&queue=trip&run=${id}`);
  await click('hotel');
  await see('Next attempt at');
  await checkPage();
  await click('Run now');
  await click('Run now', '//dialog');
  await see('The next attempt is due now.');
  await click('Close');
  await click(`trip ${id}`);
  await see('a wrong price');
  await on(
    '//select[option="price"]',
    "(element.value = 'price', element.dispatchEvent(new Event('change')))",
  );
  await click('Retry from step');
  await checkPage();
  await click('Retry from step', '//dialog');
  await on('//*[contains(@class, "tag")][.="completed"]', 'true');
  expect([prices, browser.messages]).toEqual([2, []]);
});

test('a read-only user runs SQL, sees its errors, and cancels a statement', async () => {
  const run = async (statement: string): Promise<void> => {
    await on('//textarea', '(element.focus(), element.select(), true)');
    await browser.send('Input.insertText', { text: statement });
    await click('Run');
  };
  await open('reader');
  await click('SQL', '//nav');
  await run("SELECT email, credit, '<b>bold</b>' AS html, NULL AS nothing FROM users WHERE id = 3");
  expect(await see('Snapshot at revision')).toMatch(
    /user3@example\.com\s+1152921504606846976\s+<b>bold<\/b>\s+NULL/,
  );
  await checkPage();
  await run('DELETE FROM users');
  await see('only a query is allowed');
  await run('SELECT sum(range) FROM range(1e15::BIGINT)');
  await see('Running');
  await click('Cancel');
  await see('Cancelled.');
  expect(browser.messages).toEqual([]);
});

test("find a shop's user, open their order, and see a refund arrive, within the viewer's permissions", async () => {
  const { shop } = client;
  const email = 'ann.marie.with.a.long.address@customers.example.com';
  const registered = await shop.users.register({ name: 'ann', email, password: 'a long password' });
  await shop.products.add({ name: '<b>Mug</b>', sku: 'MUG', priceMinor: 1_250, stock: 9 });
  if (registered.kind === 'refused') throw new Error(registered.reason);
  const { userId } = registered.user;
  const placed = await shop.orders.place({
    userId,
    lines: [{ sku: 'MUG', quantity: 2 }],
    address: { city: 'Oslo' },
  });
  if (placed.kind === 'refused') throw new Error(placed.reason);
  const { orderId } = placed.order;
  await shop.orders.recordPayment(orderId, {
    provider: 'bank',
    reference: 'tx-7',
    amountMinor: 2_500,
    state: 'captured',
  });

  await open('root', '?view=shop');
  expect(await see(email)).toMatch(/Newest orders[^]*\bann\s+paid[^]*Products \(1\)[^]*MUG[^]*12\.50/);
  await checkPage();
  await enter('User', 'nobody@');
  await see('Users (0)');
  await enter('User', 'MARIE');
  await click('ann');
  await see('User ann');
  await checkPage();
  await click(String(orderId), '//th');
  expect(await see('bank tx-7')).toMatch(/Oslo[^]*Paid[^]*<b>Mug<\/b>[^]*12\.50/);
  await shop.orders.refund(orderId, { amountMinor: 500, reason: 'chipped' });
  expect(await see('chipped')).toContain('partly refunded');
  await checkPage();

  await open('packer', `?view=shop&user=${userId}`);
  expect(await see('2500 minor units')).not.toContain(email);
  await see('--read shop:users');
});

test('delete a key after confirming it', async () => {
  await client.kv.put('obsolete', '1');
  await open('root', '?view=keys&key=obsolete');
  await click('Delete');
  await see('Delete obsolete?');
  expect(await client.kv.get('obsolete')).toBeDefined();
  await click('Delete', '//dialog');
  await see('This key does not exist.');
  await see('The key was deleted.');
});

test('one field filters keys, enters a level and opens a key, and a new key never overwrites one', async () => {
  for (const key of ['flags/dark', 'flags/beta']) await client.kv.put(key, 'on');
  await open('root', '?view=keys');
  await enter('Key or prefix', 'flags/da');
  const { dialogs } = browser;
  await see('This key does not exist');
  expect(await see('(1 of 2)')).toContain('dark');
  await enter('Key or prefix', 'flags/');
  await click('New key');
  await on('//textarea', '(element.focus(), true)');
  await browser.send('Input.insertText', { text: 'off' });
  await checkPage();
  await enter('Name', 'flags/dark');
  await click('Create', '//dialog');
  await on('//dialog/*[@role="status"][@class="sick"]', 'true');
  await click('Cancel', '//dialog');
  await on('//body[not(.//dialog)]', 'true');
  await enter('Name', 'flags/new');
  await click('Create', '//dialog');
  await click('Close');
  await on('//section[h2="flags/new"]/pre[.="off"]', 'true');
  expect([(await client.kv.get('flags/dark'))?.text(), browser.dialogs]).toEqual(['on', dialogs]);
});

test('the page of a key names its authors, compares two long versions, and restores one', async () => {
  await client.past.keepPrefix('config/', { revisionsMax: 100 });
  const revisions: number[] = [];
  for (const mode of ['safe', 'fast', 'wild'])
    revisions.push(
      (await client.kv.put('config/app', `${'# comment\n'.repeat(7_000)}mode: ${mode}\n`)).revision,
    );
  await client.past.compact(revisions[2]!);
  await open('root', '?view=keys&in=config/&key=config/app');
  expect(await see('Changes of this key')).toMatch(/\d\d:\d\d:\d\d\s+root/);
  await see('its value is too large for this page');
  await click(String(revisions[0]));
  expect(await see('+ mode: safe')).toContain('- mode: wild');
  await on('//select', `(element.value = '${revisions[1]}', element.dispatchEvent(new Event('change')))`);
  await see('- mode: fast');
  await checkPage();
  await click('Restore');
  await click('Restore', '//dialog');
  await see('The key is restored');
  expect((await client.kv.get('config/app'))?.text()).toMatch(/mode: safe\n$/);
});

test('an edit keeps every other character, and its text survives a conflict', async () => {
  await client.kv.put('note', 'a\ufffd');
  await open('root', '?view=keys&key=note');
  await click('Edit');
  await on('//textarea', '(element.focus(), element.setSelectionRange(0, 0), true)');
  await browser.send('Input.insertText', { text: 'mine ' });
  await client.kv.put('note', 'theirs');
  await see('while you were editing it');
  await checkPage();
  await click('Continue with my text');
  await on('//main[not(contains(., "while you were editing it"))]', 'true');
  await click('Save');
  await click('Save', '//dialog');
  await see('The key was changed at revision');
  expect((await client.kv.get('note'))?.text()).toBe('mine a\ufffd');
  await click('Close');
  await on('//body[not(.//textarea)]', 'true');
});

test('a dialog says that its request was sent, and stays open until the response arrives', async () => {
  await client.kv.put('slow', '');
  await open('root', '?view=keys&key=slow');
  await click('Delete');
  await browser.evaluate(`{
    const send = fetch;
    window.fetch = (...request) => new Promise((resolve) => (window.resume = () => resolve(send(...request))));
  }`);
  await click('Delete', '//dialog');
  expect(await see('The request was sent')).not.toContain('Cancel');
  await on('//dialog', '(element.close(), true)');
  await on('//dialog[@open]', '(resume(), true)');
  await see('The key was deleted.');
});

test('the search finds a late key of a large level, and a new key opens whatever its name', async () => {
  await Promise.all(Array.from({ length: 1_100 }, (_, at) => client.kv.put(`many/${1_000 + at}`, '')));
  await open('root', '?view=keys&in=many/&q=2099');
  await on('//tbody//a[.="2099"]', 'true');
  await click('New key');
  await enter('Name', 'hex:abcd');
  await click('Create', '//dialog');
  await click('Close');
  await see('0 bytes');
});

test('a pause shows its time, and ends when the viewer leaves the view', async () => {
  await open('root');
  await click('Pause');
  await see('Paused since');
  await click('Keys');
  await see('All keys');
  await click('Overview');
  expect(await see('Healthy nodes')).not.toContain('Paused since');
});

test.each([
  [1366, '?view=collections&collection=users'],
  [390, '?view=collections&collection=users'],
  [1366, '?view=keys'],
  [390, '?view=keys'],
])('at %i px, the rows of %s begin on the first screen, below one search field', async (width, address) => {
  await client.kv.put('first', '');
  await browser.send('Emulation.setDeviceMetricsOverride', {
    width,
    height: 700,
    deviceScaleFactor: 1,
    mobile: false,
  });
  await open('root', address);
  expect(await on('//tbody/tr', 'element.getBoundingClientRect().bottom')).toBeLessThan(600);
  const fields = '[...document.querySelectorAll("input")].filter((each) => each.checkVisibility()).length';
  expect(await browser.evaluate(fields)).toBe(1);
  // A local cluster is named by a UUID.
  await on('//*[@class="cluster"]/strong', `(element.textContent = '${randomUUID()}', true)`);
  const rows = 'new Set([...document.querySelectorAll("header nav a")].map((each) => each.offsetTop)).size';
  expect(await browser.evaluate(rows)).toBe(width > 1000 ? 1 : 3);
  expect(await on('//header', 'element.offsetHeight')).toBeLessThan(width > 1000 ? 60 : 140);
});
