/** Complete nodes with compacted logs, whose states are unreadable or quarantined. */

import { execSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/index.ts';
import { recoverDirectory } from '../../../src/node/disk/recover-directory.ts';
import { type EventLog, SILENT_LOG } from '../../../src/node/event-log.ts';
import type { RunningNode } from '../../../src/node/running-node.ts';
import { readAddresses } from '../../../src/node/storage/known-addresses.ts';
import { until } from '../../support/until.ts';
import { readPage } from '../../system/manual/pages.ts';
import { Disks, isReady, leaderOf, putAndClose } from '../disks.ts';
import { makeUnreadable } from '../storage/make-unreadable.ts';

const limits = { stateWriteTicks: 1, logEntriesMax: 10, logEntriesKept: 2 };
const KEYS = 40;

const statePath = (disks: Disks, name = ''): string => join(disks.directory(1), 'state', name);
const activePath = (disks: Disks): string =>
  statePath(disks, readFileSync(statePath(disks, 'current'), 'utf8').trim());
const numbersIn = (text: string): number[] =>
  Array.from(text.matchAll(/set-aside-(\d+)/g), ([, number]) => Number(number));
const quarantined = (disks: Disks): number[] => numbersIn(readdirSync(statePath(disks)).join());

function startAll(disks: Disks): Promise<readonly RunningNode[]> {
  return Promise.all(disks.addresses.map((_, at) => disks.start(at + 1, { limits })));
}

async function fill(disks: Disks): Promise<void> {
  const nodes = await startAll(disks);
  const leader = await leaderOf(nodes);
  await putAndClose(leader, KEYS);
  await until('all nodes have the keys', () => nodes.every((node) => node.status().revision > KEYS));
  await Promise.all(nodes.map((node) => node.stop()));
}

/** Starts and stops node 1, and returns the numbers of the quarantined states that its errors name. */
async function restart(
  disks: Disks,
  settings: { readonly rebuild?: boolean } = {},
): Promise<readonly number[]> {
  const errors: unknown[] = [];
  const log: EventLog = { ...SILENT_LOG, error: (_, fields) => errors.push(fields) };
  await (await disks.start(1, { limits, ...settings }, { log })).stop();
  return numbersIn(JSON.stringify(errors));
}

async function expectAllKeys(disks: Disks): Promise<void> {
  const nodes = await startAll(disks);
  await until('node 1 is ready', async () => nodes[0]!.status().revision > KEYS && isReady(nodes[0]!));
  const client = connect(nodes[0]!.address);
  expect(await client.kv.count({ prefix: 'k' })).toBe(KEYS);
  await client.close();
  await Promise.all(nodes.map((node) => node.stop()));
}

test('starts during a disk fault leave the state of a single node in place, and do not advise --rebuild', async () => {
  await using disks = await Disks.create(1);
  await fill(disks);
  const repair = await makeUnreadable(activePath(disks), /^MANIFEST/);
  const failure = { code: 'DISK_FAILED', advice: expect.not.stringContaining('--rebuild') };
  for (let start = 0; start < 3; start++) await expect(disks.start(1)).rejects.toMatchObject(failure);
  await repair();
  await expectAllKeys(disks);
  expect(quarantined(disks)).toEqual([]);
});

test('a node with peers is advised to rebuild an unreadable state, which heals it', async () => {
  await using disks = await Disks.create(3);
  await fill(disks);
  await makeUnreadable(activePath(disks), /^MANIFEST/);
  await expect(disks.start(1)).rejects.toMatchObject({
    code: 'DISK_FAILED',
    advice: expect.stringContaining('--rebuild'),
  });
  await restart(disks, { rebuild: true });
  await expectAllKeys(disks);
});

test('a node that was recovered without its peers is not advised to rebuild', async () => {
  await using disks = await Disks.create(3);
  await fill(disks);
  const recovered = await recoverDirectory(disks.directory(1), () => true);
  const settings = { clusterId: recovered!.clusterId, members: [{ id: 1, address: disks.addresses[0]! }] };
  const node = await leaderOf([await disks.start(1, settings)]);
  await until('the peers are forgotten', async () => (await readAddresses(disks.directory(1))).size === 1);
  await node.stop();
  await makeUnreadable(activePath(disks), /^MANIFEST/);
  await expect(disks.start(1, settings)).rejects.toMatchObject({
    code: 'DISK_FAILED',
    advice: expect.not.stringContaining('--rebuild'),
  });
});

test('a node keeps and names the first state since it was last complete, and the newest', async () => {
  await using disks = await Disks.create(3);
  await fill(disks);
  for (const kept of [[1], [1, 2], [1, 3]]) expect(await restart(disks, { rebuild: true })).toEqual(kept);
  await expectAllKeys(disks);
  for (const kept of [[4], [4, 5], [4, 6]]) expect(await restart(disks, { rebuild: true })).toEqual(kept);
  expect(await restart(disks)).toEqual([4, 6]);
  expect(quarantined(disks)).toEqual([4, 6]);
});

test('a node with a complete log keeps the newest two states, and logs no error', async () => {
  await using disks = await Disks.create(1);
  await restart(disks);
  for (let start = 0; start < 4; start++) expect(await restart(disks, { rebuild: true })).toEqual([]);
  expect(quarantined(disks)).toEqual([3, 4]);
});

test('a surplus state that cannot be removed blocks no start', async () => {
  await using disks = await Disks.create(1);
  await restart(disks);
  const [surplus, outer] = [statePath(disks, 'set-aside-1'), statePath(disks, 'outer')];
  mkdirSync(surplus);
  // Unlike a permission, a path that is too long also stops root.
  for (let depth = 0; depth < 20; depth++) {
    mkdirSync(outer);
    renameSync(surplus, join(outer, 'x'.repeat(250)));
    renameSync(outer, surplus);
  }
  try {
    for (let start = 0; start < 3; start++) await restart(disks, { rebuild: true });
    expect(quarantined(disks)).toEqual([1, 3, 4]);
  } finally {
    execSync('rm -rf set-aside-1', { cwd: statePath(disks) });
  }
});

test("the manual's steps bring back a state that release 0.18 has quarantined", async () => {
  await using disks = await Disks.create(1);
  await fill(disks);
  // That release only renamed the database, and may have left an older one.
  mkdirSync(statePath(disks, 'set-aside-1'));
  renameSync(activePath(disks), statePath(disks, 'set-aside-2'));
  expect(await restart(disks)).toEqual([1, 2]);
  for (let start = 0; start < 3; start++) await restart(disks, { rebuild: true });
  const [, steps] = /## Quarantined states.*?```sh(.*?)```/s.exec(
    readPage('src/docs/operations/troubleshooting.md'),
  )!;
  execSync(steps!.replace('set-aside-1', 'set-aside-2'), { cwd: disks.directory(1) });
  await expectAllKeys(disks);
  expect(await restart(disks)).toEqual([]);
});
