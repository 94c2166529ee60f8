import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import axe from 'axe-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startThread } from '../../../../cli/commands/learning/play/play.ts';
import { servePlay } from '../../../../src/apps/play/serve-play.ts';
import type { RunningServer } from '../../../../src/apps/shared/running-server.ts';
import { PlayedRun } from '../../../../src/testing/simulation/play/played-run.ts';
import { until } from '../../../support/until.ts';
import { ROOT } from '../../manual/pages.ts';
import { Browser } from './browser.ts';

const AXE_VIOLATIONS =
  'axe.run().then(({ violations }) => violations.map(({ id, nodes }) => [id, nodes[0].html]))';
const PICTURE = join(ROOT, 'src/docs/images/play.png');
const PICTURE_BYTES_MAX = 150_000;
const MESSAGES = 200;
/** Time for which each message is delayed, in ms. */
const HELD_MS = 60_000;
const POLL_INTERVAL_US = 50_000;
const MEASURED_FRAMES = 60;
const TO_THE_END = 'scrollTo(0, document.body.scrollHeight)';
/** A frame needs one layout. A script that measured each message after moving it would cause one per message. */
const LAYOUTS_PER_FRAME_MAX = 5;

let server: RunningServer;
let browser: Browser;

beforeAll(async () => {
  const options = { port: 0, signals: false, onBug: (error: unknown) => expect.fail(String(error)) };
  const setup = { seed: 4, nodes: 5 };
  server = await servePlay({
    ...options,
    setup,
    startThread: (each) => startThread({ setup: each, test: undefined }),
  });
  browser = await Browser.open();
  await browser.goTo(server.url);
  await untilText('.headline', /leader/);
});

afterAll(async () => {
  await browser[Symbol.asyncDispose]();
  await server.close();
});

/** Waits until an element of the page contains a text. */
const untilText = (selector: string, wanted: RegExp): Promise<string> =>
  until(`${wanted} in ${selector}`, async () => {
    const text = await browser.evaluate<string>(
      `document.querySelector(${JSON.stringify(selector)})?.textContent ?? ''`,
    );
    return wanted.test(text) ? text : undefined;
  });

/** Returns the distance from the top of the window to an element, in px. */
const topOf = (selector: string): Promise<number> =>
  browser.evaluate(`document.querySelector(${JSON.stringify(selector)}).getBoundingClientRect().top`);

/** Presses the page's button with this name. */
const press = (name: string): Promise<void> =>
  browser.evaluate(`{
    const named = (each) => (each.getAttribute('aria-label') ?? each.textContent).trim().startsWith(${JSON.stringify(name)});
    const button = [...document.querySelectorAll('button, [role=button]')].find(named);
    button.dispatchEvent(new MouseEvent('click', { bubbles: true }));
  }`);

/** Opens a saved run. */
async function open(text: string): Promise<void> {
  await browser.evaluate(`{
    const field = document.querySelector('textarea');
    field.value = ${JSON.stringify(text)};
    field.dispatchEvent(new Event('input', { bubbles: true }));
  }`);
  await press('Open the text');
}

/** Selects a node, and has its client put a key. */
async function put(node: number): Promise<void> {
  await press(`Node ${node}:`);
  await untilText('.side h2 + .hands, .side [aria-label^="Node"] h2', new RegExp(`Node ${node}`));
  await press('Put');
}

test('a partitioned leader commits nothing, and the page says why', async () => {
  await press('Faster');
  await press('Faster');
  await untilText('.headline', /^Node 1 is the leader in term 1/);
  await press('Isolate');
  await put(1);
  await untilText('.calls', /Node 1: put colour red no response: node 1 reaches 1 of 5 nodes/);
  const headline = await untilText('.headline', /^Node [2-5] is the leader/);
  const leader = Number(headline.slice(5, 6));
  await put(leader);
  await untilText('.calls', new RegExp(`Node ${leader}: put colour red stored, revision`));
  await press('Restore all links');
  await untilText('.calls', /Node 1: put colour red stored, revision/);
  expect(await untilText('.headline', /leader/)).toMatch(/^Node \d is the leader in term \d+\.$/);
  await browser.evaluate(TO_THE_END);
  await press('Check now');
  await untilText('.notice', /All invariants held/);
  expect(await topOf('.notice')).toBeGreaterThanOrEqual(0);
});

test('a text that is not a run is rejected, and the command in the message is shown as code', async () => {
  await open('hello');
  expect(await untilText('.notice', /must start with/)).not.toContain('`');
  await untilText('.notice code', /^npx kvorum play$/);
});

/** Returns a script that types an action without submitting it. */
const typing = (text: string): string => `{
  const field = document.querySelector('.typed input');
  field.value = ${JSON.stringify(text)};
  field.dispatchEvent(new Event('input', { bubbles: true }));
}`;

test('an action typed before the response to the previous action is preserved', async () => {
  await browser.evaluate(typing('put 1 size large'));
  await browser.evaluate(`document.querySelector('.typed').requestSubmit(); ${typing('get 1 size')}`);
  await untilText('.lists', /put 1 size large/);
  expect(await browser.evaluate(`document.querySelector('.typed input').value`)).toBe('get 1 size');
});

test('axe finds no violation at a width of 360 px, in light and dark mode', async () => {
  const size = { width: 360, height: 700, deviceScaleFactor: 1, mobile: false };
  await browser.send('Emulation.setDeviceMetricsOverride', size);
  await browser.evaluate(`${axe.source}; 0`);
  await browser.evaluate('for (const each of document.querySelectorAll("details")) each.open = true');
  for (const value of ['light', 'dark']) {
    await browser.send('Emulation.setEmulatedMedia', { features: [{ name: 'prefers-color-scheme', value }] });
    expect(await browser.evaluate(AXE_VIOLATIONS)).toEqual([]);
    expect(await browser.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(360);
  }
  await browser.send('Emulation.clearDeviceMetricsOverride');
});

test('a user can cut a link by keyboard, and restore it', async () => {
  const link = 'document.querySelector(".cable[aria-label$=\\"node 1 and node 2\\"]")';
  await browser.evaluate(`${link}.focus()`);
  for (const [key, text, state] of [
    ['Enter', '\r', 'true'],
    [' ', ' ', 'false'],
  ] as const) {
    await browser.press(key, text);
    await until(
      `${state} after ${key}`,
      async () => (await browser.evaluate(`${link}.ariaPressed`)) === state,
    );
  }
});

test('the slider rewinds the run', async () => {
  await browser.evaluate(`{
    const slider = document.querySelector('.time input');
    slider.value = '1000';
    slider.dispatchEvent(new Event('input', { bubbles: true }));
  }`);
  await untilText('.time .number', /^1.00 s$/);
  await untilText('.headline', /^The nodes are starting/);
});

test('a mutant is announced, and the page says which invariant it violated', async () => {
  await browser.evaluate(`{
    const bug = [...document.querySelectorAll('select')].find(({ options }) => options[1]?.value === 'ash');
    bug.value = 'ash';
    bug.dispatchEvent(new Event('change', { bubbles: true }));
  }`);
  await press('New run');
  await untilText('.hint', /These nodes have a planted bug/);
  await untilText('.headline', /^Node \d is the leader/);
  await press('Node 1:');
  await press('Kill');
  await untilText('.side', /Start/);
  await browser.evaluate(TO_THE_END);
  await press('Start');
  const message = await untilText('.failure', /You have found the planted bug/);
  expect(await topOf('.failure')).toBeGreaterThanOrEqual(0);
  expect(message).toMatch(/Invariant violated: A node lost state.*What led to it.*You: start 1/);
});

/** A partitioned leader receives one write, and the next leader receives another. */
const CUT_OFF = `kvorum-run 1
seed 4
nodes 5
4.0 cut 1
4.1 put 1 colour red
9.0 put 2 colour blue
9.33 end
`;

/** `UPDATE=1` regenerates the manual's screenshot. */
test('a screenshot shows a partitioned leader and a write in flight', async () => {
  const size = { width: 1366, height: 768, deviceScaleFactor: 1, mobile: false };
  await browser.send('Emulation.setDeviceMetricsOverride', size);
  const features = [{ name: 'prefers-color-scheme', value: 'light' }];
  await browser.send('Emulation.setEmulatedMedia', { features });
  await browser.send('Emulation.setScrollbarsHidden', { hidden: true });
  await open(CUT_OFF);
  await untilText('.calls', /Node 2: put colour blue/);
  // An earlier test has opened every section.
  await browser.evaluate(
    'for (const each of document.querySelectorAll("section details")) each.open = false',
  );
  await browser.evaluate('scrollTo(0, 0)');
  for (const part of ['.picture', '.narration', '.client .main', '.calls', '[aria-label="Bug hunt"]']) {
    const bottom = `document.querySelector(${JSON.stringify(part)}).getBoundingClientRect().bottom`;
    expect(await browser.evaluate(bottom)).toBeLessThanOrEqual(size.height);
  }
  expect(await topOf('.narration')).toBeLessThan(size.height / 2);
  // The diagram and its narration, without the controls beside them.
  const clip = { x: 20, y: 56, width: 925, height: 610, scale: 1 };
  const { data } = await browser.send('Page.captureScreenshot', { format: 'png', clip });
  const picture = Buffer.from(data, 'base64');
  expect(picture.length).toBeLessThan(PICTURE_BYTES_MAX);
  if (process.env['UPDATE'] === '1') writeFileSync(PICTURE, picture);
  expect(existsSync(PICTURE)).toBe(true);
  await browser.send('Emulation.clearDeviceMetricsOverride');
});

test('on a phone, the first hint can be followed without scrolling', async () => {
  const size = { width: 390, height: 700, deviceScaleFactor: 1, mobile: false };
  await browser.send('Emulation.setDeviceMetricsOverride', size);
  await open('kvorum-run 1\nseed 4\nnodes 5\n4.0 end\n');
  await untilText('.headline', /^Node 1 is the leader/);
  await browser.evaluate('scrollTo(0, 0)');
  await press('Play');
  await press('Write a key');
  await untilText('.first-steps', /put colour red stored/);
  await press('Crash the leader');
  await untilText('.headline', /^Node [2-5] is the leader/);
  expect(await topOf('.picture')).toBeLessThan(size.height / 1.8);
  await press('Stop time');
  await browser.send('Emulation.clearDeviceMetricsOverride');
});

test.each([390, 1280])('at %i px, a lesson starts in the visible part of the page', async (width) => {
  await browser.send('Emulation.setDeviceMetricsOverride', {
    width,
    height: 800,
    deviceScaleFactor: 1,
    mobile: false,
  });
  await browser.evaluate(`${TO_THE_END}; document.querySelector('.lessons li button').click()`);
  await untilText('.step', /step 1 of/);
  expect(Math.floor((await topOf('.step')) / 400)).toBe(0);
  await press('Leave the lesson');
  await browser.send('Emulation.clearDeviceMetricsOverride');
});

test('one button splits five nodes', async () => {
  await open('kvorum-run 1\nseed 4\nnodes 5\n4.0 end\n');
  await untilText('.side', /Split 1,2\/3,4,5/);
  await press('Split');
  await untilText('.lists', /cut 1,2\/3,4,5/);
});

/** Returns a run with many messages in flight, since each message is delayed. */
function crowdedRun(): string {
  const run = new PlayedRun({ seed: 4, nodes: 5 });
  const held = new Set<number>();
  while (run.stage.flights.all.length < MESSAGES) {
    run.goTo(run.nowUs + POLL_INTERVAL_US);
    for (const { number } of run.stage.flights.all) {
      if (!held.has(number)) run.do(`hold ${number} ${HELD_MS}`);
      held.add(number);
    }
  }
  return run.text;
}

/** Waits until the page has drawn this many more animation frames. */
function untilDrawn(frames: number): Promise<void> {
  return browser.evaluate(`new Promise((resolve) => {
    const request = requestAnimationFrame;
    let left = ${frames};
    window.requestAnimationFrame = (draw) => request((timeMs) => {
      draw(timeMs);
      if (--left > 0) return;
      window.requestAnimationFrame = request;
      resolve();
    });
  })`);
}

test('with 200 messages in flight, a frame lays the page out as a whole, not once per message', async () => {
  await open(crowdedRun());
  const count = `document.querySelectorAll('.picture .flight').length`;
  await until('messages', async () => (await browser.evaluate<number>(count)) >= MESSAGES);
  await press('Play');
  const tasks = await browser.recordWork(() => untilDrawn(MEASURED_FRAMES));
  const frames = tasks.filter(({ name }) => name === 'FireAnimationFrame');
  expect(frames.length).toBeGreaterThan(10);
  const layouts = tasks.filter(({ name }) => name === 'Layout');
  expect(layouts.length).toBeGreaterThan(0);
  expect(layouts.length).toBeLessThanOrEqual(frames.length * LAYOUTS_PER_FRAME_MAX);
  expect(await browser.evaluate<number>(count)).toBeGreaterThanOrEqual(MESSAGES);
});

test('the page sends requests only to its own server, and writes nothing to the console', () => {
  expect(browser.requests.filter((url) => !url.startsWith(server.url) && !url.startsWith('blob:'))).toEqual(
    [],
  );
  expect(browser.messages).toEqual([]);
});
