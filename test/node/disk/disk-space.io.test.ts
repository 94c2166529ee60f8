import { expect, test } from 'vitest';
import type { DiskCapacity } from '../../../src/core/replica/shared/input.ts';
import { DiskSpace } from '../../../src/node/disk/disk-space.ts';
import { SILENT_LOG } from '../../../src/node/event-log.ts';
import { until } from '../../support/until.ts';
import { Disks, leaderOf, putAndClose } from '../disks.ts';
import { get, TestSession } from '../in-process-cluster.ts';
import { MemoryLog, MemoryState } from '../memory-storages.ts';
import { RawClient } from '../raw-client.ts';

/** A reserve that exceeds the free space of any disk. */
const HUGE_RESERVE = { diskReserveBytes: 2 ** 52 };

test('the alarm is raised below the reserve or with a full log or state, and clears with enough space', async () => {
  const log = new MemoryLog();
  const state = new MemoryState();
  const seen: string[] = [];
  let free = 2_000;
  let files = Infinity;
  const watch = new DiskSpace({
    directory: '/data',
    log,
    state,
    free: () => Promise.resolve({ bytes: free, files }),
    reserveBytes: 100,
    pollMs: 1,
    events: SILENT_LOG,
    onChange: (capacity) => seen.push(`${capacity}, log keeps ${log.spares}`),
  });
  const becomes = (capacity: DiskCapacity): Promise<unknown> =>
    until(capacity, () => watch.level === capacity || undefined);
  await watch.start();
  expect(watch.alarm).toBeUndefined();
  free = 99;
  await becomes('low');
  expect(watch.alarm).toEqual({
    code: 'NO_SPACE',
    kind: 'disk-full',
    message: '99 B are free for /data, which needs 125 B; while it is the leader, this node rejects new data',
  });
  log.diskLevel = 'full';
  state.isFull = true;
  await becomes('full');
  log.diskLevel = 'ample';
  state.isFull = false;
  free = 110;
  await becomes('low');
  free = 130;
  await becomes('tight');
  expect(watch.alarm).toBeUndefined();
  free = 2_000;
  await becomes('ample');
  files = 7;
  await becomes('low');
  expect(watch.alarm?.message).toContain('7 inodes are free for /data');
  files = Infinity;
  state.isFull = true;
  await until('the quota', () => watch.alarm?.message.includes('quota') || undefined);
  watch.stop();
  expect(seen).toEqual([
    'low, log keeps one',
    'full, log keeps none',
    'low, log keeps one',
    'tight, log keeps one',
    'ample, log keeps many',
    'low, log keeps one',
  ]);
});

test('on full disks a new client can read and delete, but its puts are rejected', async () => {
  await using disks = await Disks.create(3);
  const first = await disks.startAll();
  await putAndClose(await leaderOf(first), 3);
  for (const node of first) await node.stop();
  const nodes = await Promise.all([1, 2, 3].map((id) => disks.start(id, { limits: HUGE_RESERVE })));
  // Every node may transfer the leadership once, because its disk is low.
  const leader = await until('a leader that stays, refuses puts, and answers the rest', async () => {
    const found = await leaderOf(nodes);
    const client = await RawClient.open(found.address);
    try {
      const session = await TestSession.open(client);
      const put = await session.put('k9', 'v');
      const deleted = await session.command({ kind: 'delete', key: 'k1' });
      const read = await get(client, 'k2');
      const isRefused = put.kind === 'error' && put.code === 'NO_SPACE';
      return isRefused && deleted.kind === 'result' && read.kind === 'result' ? found : undefined;
    } catch {
      return undefined; // The leader has just transferred the leadership.
    } finally {
      client.close();
    }
  });
  expect(leader.status().alarms).toMatchObject([{ code: 'NO_SPACE' }]);
});

test('a leader with a full disk transfers the leadership to a node with space', async () => {
  await using disks = await Disks.create(3);
  const nodes = await Promise.all([
    disks.start(1, { limits: HUGE_RESERVE, electionTicksMin: 11, electionTicksMax: 12 }),
    disks.start(2),
    disks.start(3),
  ]);
  const leader = await until('a leader with room', async () => {
    const found = await leaderOf(nodes);
    return found === nodes[0] ? undefined : found;
  });
  await putAndClose(leader, 5);
});
