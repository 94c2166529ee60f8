/** The history of a key, on a laptop and on a phone. */

import axe from 'axe-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { GATEWAY_GUIDE } from '../../../../cli/commands/apps/gateway/gateway-guide.ts';
import { serveDashboard } from '../../../../src/apps/dashboard/serve-dashboard.ts';
import type { RunningServer } from '../../../../src/apps/shared/running-server.ts';
import { parsePermissionText } from '../../../../src/client/auth/permission-text.ts';
import { type Client, connect } from '../../../../src/client/client.ts';
import { GuardedCluster, headersOf, tokenOf } from '../../../node/guarded-cluster.ts';
import { until } from '../../../support/until.ts';
import { AXE_VIOLATIONS, Browser } from './browser.ts';

const HEIGHT = 800;
const AUTHOR = 'continuous_integration';
const OPENED = '//section[@aria-label="Opened version"]';

let guarded: GuardedCluster;
let root: Client;
let client: Client;
let dashboard: RunningServer;
let browser: Browser;

beforeAll(async () => {
  const users = {
    [AUTHOR]: (['read', 'write'] as const).map((may) => parsePermissionText(may, 'kv:config/')),
    narrow: ['kv:hello', 'kv:config/'].map((keys) => parsePermissionText('read', keys)),
  };
  [guarded, browser] = await Promise.all([GuardedCluster.start(1, users), Browser.open()]);
  const address = guarded.cluster.address(1);
  root = connect(address, { token: tokenOf('root'), timeoutMs: 60_000 });
  client = connect(address, { token: tokenOf(AUTHOR), timeoutMs: 60_000 });
  await root.past.keepPrefix('config/', { revisionsMax: 1_000 });
  dashboard = await serveDashboard({
    connect: (access) => connect(address, { ...access, onConnection: () => undefined }),
    guide: GATEWAY_GUIDE,
    signals: false,
  });
});

afterAll(async () => {
  await browser[Symbol.asyncDispose]();
  await dashboard.close();
  await Promise.all([root.close(), client.close()]);
  await guarded[Symbol.asyncDispose]();
});

const see = (text: string, within = '//main'): Promise<string> =>
  browser.on(`${within}[contains(., "${text}")]`, 'element.innerText');
const click = (label: string | number, within = ''): Promise<unknown> =>
  browser.on(
    `${within}//*[self::a or self::button][.="${label}"]`,
    '(element.scrollIntoView(), element.focus(), element.click(), true)',
  );
const put = async (key: string, value: string, options = {}): Promise<number> =>
  (await client.kv.put(key, value, options)).revision;

const json = (pool: number): string =>
  JSON.stringify({ hosts: Array.from({ length: 200 }, (_, at) => `host-${at}`), pool });

async function type(path: string, text: string): Promise<void> {
  await browser.on(path, '(element.focus(), element.select(), true)');
  await browser.send('Input.insertText', { text });
}

/** Whether the top of an element is on the screen. */
const isInView = (path: string): Promise<boolean> =>
  browser
    .on<{ top: number }>(path, 'element.getBoundingClientRect().toJSON()')
    .then(({ top }) => top > -1 && top < HEIGHT);

describe.each([1_280, 390])('at %i px', (width) => {
  const level = `config/${width}/`;

  async function open(query: string, user = 'root'): Promise<void> {
    await browser.evaluate('document.body?.replaceChildren()');
    await browser.send('Emulation.setDeviceMetricsOverride', {
      width,
      height: HEIGHT,
      deviceScaleFactor: 1,
      mobile: false,
    });
    await browser.send('Network.setExtraHTTPHeaders', { headers: headersOf(user) });
    await browser.goTo(`${dashboard.url}?view=keys&${query}`);
  }

  async function checkPage(): Promise<void> {
    await browser.evaluate(`${axe.source}; 0`);
    for (const value of ['light', 'dark']) {
      await browser.send('Emulation.setEmulatedMedia', {
        features: [{ name: 'prefers-color-scheme', value }],
      });
      expect(await browser.evaluate(AXE_VIOLATIONS)).toEqual([]);
    }
    expect(await browser.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width);
  }

  test('Restore says that it deletes the key, and shows its own diff whatever the page compares', async () => {
    const key = `${level}restored`;
    const first = await put(key, 'one');
    const { revision: deletion } = await client.kv.delete(key);
    await put(key, 'two');
    await open(`key=${key}&revision=${deletion}&against=${first}`);
    await see('- one', OPENED);
    await click('Restore');
    expect(await see('The key will be deleted', '//dialog')).toContain('- two');
    await checkPage();
    await click('Delete', '//dialog');
    await see('The key was deleted', '//dialog');
    expect(await client.kv.get(key)).toBeUndefined();
  });

  test('Restore is not offered for an equal value, or for a key with a TTL', async () => {
    const key = `${level}unrestorable`;
    const equal = await put(key, 'same');
    const expiring = await put(key, 'brief', { ttlMs: 600_000 });
    await put(key, 'same');
    await open(`key=${key}&revision=${equal}`);
    await see('The key is the same now');
    await click(expiring);
    await see('has or had a TTL');
    await browser.on(`${OPENED}[not(.//button)]`, 'true');
  });

  test('an opened change comes into view with the focus, and older changes keep the position', async () => {
    const key = `${level}long`;
    const revisions: number[] = [];
    for (let at = 0; at < 41; at++)
      revisions.push(await put(key, `${'# comment\n'.repeat(299)}count: ${at}\n`));
    await open(`key=${key}`);
    await click(revisions[40]!);
    await see('1 line added, 1 removed', OPENED);
    expect(await browser.on(`${OPENED}//*[@class="removed"]`, 'element.textContent')).toBe('300- count: 39');
    expect(await browser.on(OPENED, 'String(element === document.activeElement)')).toBe('true');
    expect(await isInView(`${OPENED}//*[@class="added"]`)).toBe(true);
    await click('Older changes');
    await see('Newest changes');
    await browser.on(`//tbody//a[.="${revisions[1]}"]`, 'true');
    expect(await isInView(`//tbody//a[.="${revisions[1]}"]`)).toBe(true);
    await click(revisions[1]!);
    await see(`Revision ${revisions[1]}`, OPENED);
    expect(await isInView(`${OPENED}//*[@class="added"]`)).toBe(true);
  });

  test('a diff marks the change within one line of JSON, and shows a change of line ends', async () => {
    const key = `${level}compact.json`;
    await put(key, json(10));
    await open(`key=${key}&revision=${await put(key, json(20))}`);
    expect(await browser.on('//*[@class="added"]//mark', 'element.textContent')).toBe('20');
    expect(await isInView('//*[@class="added"]//mark')).toBe(true);
    expect(await browser.on('//*[@class="diff"]', 'String(element.scrollWidth - element.clientWidth)')).toBe(
      '0',
    );
    await checkPage();
    await put(key, 'a\nb\n');
    await open(`key=${key}&revision=${await put(key, 'a\r\nb')}`);
    expect(await see('no line break', OPENED)).toContain('+ aCR');
    await checkPage();
  });

  test('a deleted key is found in its folder, and its changes name their kind, author and message', async () => {
    const key = `${level}pruned/old`;
    const before = await put(`${level}pruned/stays`, '');
    await put(key, 'value');
    await open(`in=${level}pruned/`);
    await see('value', '//tbody');
    const message = '<b>Remove</b> the old flag';
    await client.past.rollback(key, before, { message });
    await browser.on('//th[a="old"][span="deleted"]', 'true');
    await click('old');
    const rows = await see('deleted', '//table[contains(caption, "Changes")]/tbody');
    expect(rows).toMatch(new RegExp(`deleted[^]*${AUTHOR}\\s+${message}[^]*put`));
    const lines =
      '((range) => (range.selectNodeContents(element), range.getClientRects().length))(new Range())';
    expect(await browser.on(`//td[.="${AUTHOR}"]`, lines)).toBe(1);
    await checkPage();
  });

  test('a viewer opens a key without permission to list its level', async () => {
    await root.kv.put('hello', 'world');
    await put(`${level}env/MODE`, 'safe');
    await open('', 'narrow');
    await type('//input[@aria-label="Key or prefix"]', 'hello');
    await browser.press('Enter', '\r');
    expect(await see('world')).not.toContain('Permission denied');
    await open(`key=${level}env/MODE`, 'narrow');
    expect(await see('safe')).not.toContain('Permission denied');
  });

  test('the page advises a rule only for a key that has none', async () => {
    await root.kv.put(`late${width}/a`, '');
    await open(`key=late${width}/a`);
    await see('history keep');
    await root.past.keepPrefix(`late${width}/`, { revisionsMax: 1 });
    await until(
      'the advice is gone',
      async () => !(await see('Changes of this key')).includes('history keep'),
    );
  });

  test('the editor warns of invalid JSON, and reports a new key as created', async () => {
    await open(`in=${level}`);
    await click('New key');
    await type('//form[@aria-label="New key"]//input', `${level}new.json`);
    await type('//textarea', '{');
    await click('Create');
    await see('not valid JSON', '//dialog');
    await click('Create', '//dialog');
    await see('The key was created', '//dialog');
    await click('Close');
    await click('Edit');
    await type('//textarea', '{,}');
    await click('Save');
    await see('not valid JSON', '//dialog');
    await checkPage();
  });
});
