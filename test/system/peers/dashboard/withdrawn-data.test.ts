/** No page shows what the store has erased, or what its viewer may no longer read. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import * as z from 'zod';
import { defineCollection } from '../../../../src/client/collection/define-collection.ts';
import { serve } from '../../../apps/dashboard/dashboard-fixture.ts';
import { clientOf } from '../../../client/fixture.ts';
import { GuardedCluster, tokenOf } from '../../../node/guarded-cluster.ts';
import { setUpNodes } from '../../../node/set-up-nodes.ts';
import { Browser } from './browser.ts';

const SECRET = 'hunter2';
const PASSWORD = 'correct horse';
const notes = defineCollection('notes', {
  schema: z.object({ id: z.string(), text: z.string() }),
  key: 'id',
});

let browser: Browser;

beforeAll(async () => void (browser = await Browser.open()));
afterAll(() => browser[Symbol.asyncDispose]());

const text = () => browser.evaluate<string>('document.body?.innerText ?? ""');
const press = (label: string) =>
  browser.evaluate(
    `[...document.querySelectorAll('button')].find((each) => each.textContent === '${label}').click()`,
  );

/** Hides or shows the tab. A hidden one closes its stream. */
const setHidden = (hidden: boolean) =>
  browser.evaluate(`Object.defineProperty(document, 'hidden', { value: ${hidden}, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'))`);

async function visit(url: string): Promise<void> {
  // The previous page may show the secret too.
  await browser.evaluate('document.body?.replaceChildren()');
  await browser.goTo(url);
  await expect.poll(text).toContain(SECRET);
}

test("an erasure removes an old revision from a paused page, and from a document's changes", async () => {
  const { cluster, client } = await setUpNodes(1);
  const { url } = await serve(cluster);
  await client.past.keepPrefix('sec/', { revisionsMax: 10 });
  const { revision } = await client.kv.put('sec/key', SECRET);
  await client.kv.put('sec/key', 'replaced');
  await visit(`${url}?view=keys&key=sec/key&revision=${revision}`);
  await press('Pause');
  await expect.poll(text).toContain('Paused since');
  await client.past.keepPrefix('sec/', { revisionsMax: 0 });
  await client.past.erase();
  await expect.poll(text).toSatisfy((page: string) => page.includes('replaced') && !page.includes(SECRET));

  await client.collection(notes).insert({ id: 'a', text: SECRET });
  await client.collection(notes).update('a', { text: 'replaced' });
  await visit(`${url}?view=collections&collection=notes&key="a"`);
  await client.past.erase();
  await expect.poll(text).toSatisfy((page: string) => page.includes('Recent') && !page.includes(SECRET));
});

test('an erasure keeps an unsaved edit, unless its value has been replaced, and then says so', async () => {
  const { cluster, client } = await setUpNodes(1);
  const { url } = await serve(cluster);
  await client.kv.put('key', SECRET);
  await visit(`${url}?view=keys&key=key`);
  await press('Edit');
  await browser.on('//textarea', '(element.select(), element.id = "first")');
  await browser.send('Input.insertText', { text: 'mine' });
  await client.past.erase();
  expect(await browser.on('//textarea[not(@id)]', 'element.value')).toBe('mine');
  await client.kv.put('key', 'replaced');
  await client.past.erase();
  await expect.poll(text).toContain('Your unsaved edit was discarded');
  expect(await text()).not.toContain(SECRET);
});

test('a viewer who loses a permission or the last role sees why, and no values', async () => {
  await using guarded = await GuardedCluster.start(3, {});
  const root = clientOf([guarded.cluster.address(1)], { token: tokenOf('root') });
  await root.kv.put('key', SECRET);
  await root.collection(notes).insert({ id: 'a', text: SECRET });
  await root.auth.addUser('ann', { password: PASSWORD, roles: ['admin'] });
  const { url } = await serve(guarded.cluster);
  const headers = { authorization: `Basic ${btoa(`ann:${PASSWORD}`)}` };
  await browser.send('Network.setExtraHTTPHeaders', { headers });
  const withdraw = async (roles: readonly string[], message: RegExp, meanwhile?: () => Promise<unknown>) => {
    await root.auth.updateUser('ann', { roles });
    await meanwhile?.();
    await expect.poll(text).toMatch(message);
    await expect.poll(text).not.toContain(SECRET);
    expect(await text()).not.toContain('No node responds');
    await root.auth.updateUser('ann', { roles: ['admin'] });
  };

  await visit(`${url}?view=keys&key=key`);
  await withdraw(['observer'], /Permission denied/);
  await expect.poll(text).toContain(SECRET);
  await withdraw([], /has no role/);
  await expect.poll(text).toContain(SECRET);

  await visit(`${url}?view=keys&key=key`);
  await setHidden(true);
  const isRefused = async () => (await fetch(url, { headers })).status === 401;
  await withdraw([], /Reload the page/, async () => {
    await expect.poll(isRefused).toBe(true);
    await setHidden(false);
  });

  await expect.poll(isRefused).toBe(false);
  await browser.goTo(`${url}?view=sql`);
  await expect.poll(text).toContain('is the leader');
  await browser.evaluate(`document.querySelector('textarea').focus()`);
  await browser.send('Input.insertText', { text: 'SELECT text FROM notes' });
  await press('Run');
  await expect.poll(text).toContain(SECRET);
  await withdraw(['observer'], /is the leader/);
});
