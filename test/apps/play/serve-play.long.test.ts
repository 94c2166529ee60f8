import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { writeRun } from '../../../src/testing/simulation/play/run-text.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { serve, TestPage } from './play-fixture.ts';

test('simulated time advances only while playing, and each page has a separate run', async () => {
  const server = await serve();
  const [one, other] = [new TestPage(server, 'one'), new TestPage(server, 'other')];
  await one.until('a second', ({ view }) => view !== undefined && view.nowMs > 1_000);
  await other.until('a view', ({ view }) => view !== undefined);
  expect(await one.order({ kind: 'stop' })).toEqual({ isDone: true, text: '' });
  expect(await one.order({ kind: 'do', text: 'kill 2' })).toEqual({ isDone: true, text: '' });
  await one.until('the action', ({ deeds }) => deeds?.length === 1);
  const { events } = one;
  const { nowMs = 0 } = other.shown.view ?? {};
  await other.until('more time', ({ view }) => view !== undefined && view.nowMs > nowMs + 500);
  expect(one.events).toBe(events);
  expect(one.shown.view?.nodes[1]?.state).toBe('down');
  expect(other.shown.view?.nodes[1]?.state).not.toBe('down');
});

test('a page that reconnects resumes its run, and a page over the limit gets a notice', async () => {
  const server = await serve({ limits: { pagesMax: 1 } });
  const page = new TestPage(server, 'one');
  await page.until('a view', ({ view }) => view !== undefined);
  await page.order({ kind: 'do', text: 'kill 2' });
  await new TestPage(server, 'two').until('a reason', ({ notice }) =>
    /1 pages? already ha/.test(notice ?? ''),
  );
  page.leave();
  const back = new TestPage(server, 'one');
  await back.until('the action', ({ deeds }) => deeds?.length === 1);
  expect(back.shown.isNew).toBe(false);
});

test('a run without a page expires, and the page can restore it from its saved text', async () => {
  const server = await serve({ limits: { idleMs: 0 } });
  const page = new TestPage(server, 'one');
  await page.until('a view', ({ view }) => view !== undefined);
  await page.order({ kind: 'do', text: 'kill 2' });
  const { view, deeds = [] } = await page.until('the action', (shown) => shown.deeds?.length === 1);
  page.leave();
  const back = await until({ what: 'a new run', timeoutMs: 30_000 }, async () => {
    const next = new TestPage(server, 'one');
    const { isNew } = await next.until('a view', (shown) => shown.view !== undefined);
    if (isNew !== true) next.leave();
    return isNew === true ? next : undefined;
  });
  const { setup, nowMs, trace } = view ?? expect.fail('there is no view');
  const text = writeRun({ setup, actions: deeds, endUs: nowMs * 1_000, trace });
  expect(await back.order({ kind: 'open', text })).toEqual({ isDone: true, text: '' });
  await back.until('the action', (shown) => shown.view?.trace === trace);
});

test('a run stuck in an infinite loop is terminated and restarted without the last action', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'loops.mjs');
  const workload = "{ name: 'looping', next: () => { for (;;); } }";
  writeFileSync(file, `export const simulation = () => ({ machines: [], workload: ${workload} });`);
  const page = new TestPage(await serve({ test: file, limits: { silentMs: 1_000 } }), 'one');
  await page.until('a view', ({ view }) => view !== undefined);
  await page.order({ kind: 'do', text: 'kill 2' });
  await page.order({ kind: 'do', text: 'trade 20' });
  const { notice } = await page.until('a notice', (shown) => shown.notice !== undefined);
  expect(notice).toMatch(/computed for 1 s without finishing.*without “trade 20”/);
  const { deeds } = await page.until('the run', (shown) => shown.clock?.isPlaying === false);
  expect(deeds?.map(({ text }) => text)).toEqual(['kill 2']);
});

test('the server accepts commands only from its own origin, and rejects invalid ones with a reason', async () => {
  const page = new TestPage(await serve({ limits: { orderBytesMax: 2_000 } }), 'one');
  await page.until('a view', ({ view }) => view !== undefined);
  const crossOrigin = await page.order({ kind: 'step' }, { origin: 'http://example.org' });
  expect(crossOrigin.text).toMatch(/^403 Only pages served by/);
  expect((await page.order({ kind: 'speed', speed: -1 })).text).toMatch(/^400 /);
  expect((await page.order({ kind: 'open', text: 'a'.repeat(3_000) })).text).toMatch(/^400 .*2000 bytes/);
  expect((await page.order({ kind: 'do', text: 'dance' })).text).toMatch(
    /^There is no command "dance": use kill/,
  );
  const half = 'kvorum-run 1\nseed 1\nnodes 3\n1.0 put 1 a 1';
  expect((await page.order({ kind: 'open', text: half })).text).toMatch(/truncated.*Save the run again/);
});
