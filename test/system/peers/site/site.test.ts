/**
 * Builds the site of src/docs/operations/production-site.md with the page's own commands, and tests each event for which the
 * page gives a guarantee.
 */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { lastLines } from '../../../../cluster/last-lines.ts';
import { cutAllPower, EVENTS, fillDisk, FULL_DISK, POWER_CUT } from './events.ts';
import type { CallFailure } from './load-messages.ts';
import { nodeOf } from './site-addresses.ts';
import { Site } from './site.ts';

const site = new Site();
const { page, machines } = site;

beforeAll(() => site.open());

afterAll(() => site[Symbol.asyncDispose]());

test('three empty hosts serve a service over TLS', async () => {
  expect(await site.serve()).toMatch(/shoes$/);
  expect(JSON.parse((await site.sell()).trim().split('\n').at(-1) ?? '')).toMatchObject({ state: 'paid' });
  await site.grow();
});

test('systemd finds no error in the unit', async () => {
  expect(
    await machines.host(1).host.type('systemd-analyze verify /etc/systemd/system/kvorum.service 2>&1'),
  ).toBe('');
});

test('the manual lists exactly the events that are tested', () => {
  expect([...page.table('event').keys()]).toEqual([...Object.keys(EVENTS), FULL_DISK, POWER_CUT]);
});

test.each(Object.entries(EVENTS))('%s: clients see what the manual guarantees', async (name, happen) => {
  await expectGuarantee(page.table('event').get(name), () => happen(site));
});

test.each([1, 2, 3])(`${FULL_DISK}, on host %i: clients see what the manual guarantees`, async (number) => {
  await expectGuarantee(page.table('event').get(FULL_DISK), () => fillDisk(site, number));
});

test('a user of another host needs a login, and an administrator can add one', async () => {
  await site.type(page.commands('user add ann'));
  const { host } = machines.host(2);
  expect(await host.type('kvorum get load 2>&1 || true')).toContain('DENIED');
});

test(`${POWER_CUT}: the site recovers within the time that the manual guarantees`, async () => {
  const [, , fails = ''] = page.table('event').get(POWER_CUT) ?? [];
  const promisedMs = Number(/until (\d+) s after/.exec(fails)?.[1]) * 1_000;
  await cutAllPower(site);
  const backMs = performance.timeOrigin + performance.now();
  for (let lastMs = 0, isWhole = false; !isWhole;) {
    await site.load.calls(40);
    const { calls, slowdown } = await site.load.metrics();
    expect(lastMs).toBeLessThanOrEqual(promisedMs * slowdown);
    const begun = Object.values(calls).flatMap(({ failures }) => failures.map(({ begunMs }) => begunMs));
    isWhole = begun.length === 0;
    lastMs = Math.max(...begun) - backMs;
  }
});

test('every paid order is still stored', async () => {
  const { count, lost } = await site.load.orders();
  expect(lost).toEqual([]);
  expect(count).toBeGreaterThan(50);
  // No further event is tested, and the clients would only waste CPU time.
  site.load[Symbol.dispose]();
});

test('a new host can replace a lost one', async () => {
  await site.install([await machines.replace(3)]);
  await machines.until('all instances', async () =>
    /^products +3 /m.test(await site.command('service list')),
  );
  await untilThreeVoters();
});

test('the site can be recovered from its last host, and new hosts can join', async () => {
  const others = [await machines.replace(2), await machines.replace(3)];
  await machines.host(1).host.type(page.commands('kvorum recover'));
  await site.install(others);
  await untilThreeVoters();
  await machines.until('all instances', async () => /^search +3 /m.test(await site.command('service list')));
});

test('a removed node is not restarted, but the other processes of its host continue', async () => {
  const address = nodeOf(machines.host(3).host.address);
  const [, id = ''] = new RegExp(`^n(\\d+) .*${address}$`, 'm').exec(await site.command('member list')) ?? [];
  await site.command(`member remove ${id}`);
  const unit = machines.host(3).supervisor.unit('kvorum');
  await machines.until('the end of the node', async () =>
    lastLines(unit.log, 20).includes('node will not be restarted: it exited with status 7'),
  );
  expect(unit.exits).toEqual([]);
  expect(await site.command('service list')).toMatch(/^search +3 /m);
});

/** Waits until the cluster has three voters, and no other member. */
function untilThreeVoters(): Promise<void> {
  return machines.until('three nodes', async () => {
    const list = await site.command('member list');
    const all = [...list.matchAll(/^n\d+ /gm)];
    return all.length === 3 && [...list.matchAll(/ (voter|leader) +up /g)].length === 3;
  });
}

/** @param promised - cells of the manual's table: the maximum latency, such as `1 s`, and what may fail */
async function expectGuarantee(
  [store = '', gateways = '', fails = '']: readonly string[] = [],
  happen: () => Promise<void>,
): Promise<void> {
  await site.load.metrics();
  await happen();
  const { calls, slowdown } = await site.load.metrics();
  const [, what] = /^some (requests|writes) in the first 2 s$/.exec(fails) ?? [];
  const broken = Object.entries(calls).flatMap(([kind, { done, failures, slowestMs }]) => {
    const isStore = kind.startsWith('store');
    const mayFail = what === 'writes' ? /put|POST/.test(kind) : what === 'requests' && !isStore;
    const isWhole = failures.length === 0 || (mayFail && lengthMs(failures) <= 2_000 * slowdown);
    const promisedMs = Number.parseFloat(isStore ? store : gateways) * 1_000;
    if (done > 0 && isWhole && slowestMs <= promisedMs * slowdown) return [];
    const reasons = failures.map(({ begunMs, reason }) => `${new Date(begunMs).toISOString()}: ${reason}`);
    return [`${kind}: ${done} done, the slowest in ${Math.round(slowestMs)} ms`, ...reasons.slice(0, 5)];
  });
  const slowest = Object.entries(calls).map(([kind, { slowestMs }]) => `${kind} ${Math.round(slowestMs)} ms`);
  expect(broken, `the machine took ${slowdown.toFixed(1)} times as long; ${slowest.join(', ')}`).toEqual([]);
}

/** Returns the time span in ms within which the failed calls started. */
function lengthMs(failures: readonly CallFailure[]): number {
  const times = failures.map(({ begunMs }) => begunMs);
  return Math.max(...times) - Math.min(...times);
}
