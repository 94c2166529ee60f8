import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { child } from './child.ts';
import { damageFile, repairFile } from './damage-file.ts';
import { InjectedDisk } from './injected-disk.ts';
import { LoopDisk } from './loop-disk.ts';
import { SyncTracer } from './sync-tracer.ts';

const noLoopDisks = LoopDisk.missing() !== undefined;
const noStrace = SyncTracer.missing() !== undefined;
const MIB = 1024 * 1024;

async function loopDisk(): Promise<LoopDisk> {
  const disk = new LoopDisk(temporaryDirectory(), 'disk', 32 * MIB);
  onTestFinished(() => disk.removeNow());
  await disk.create();
  return disk;
}

test.skipIf(noLoopDisks)('after a power failure, a disk retains only synced data', async () => {
  const disk = await loopDisk();
  const synced = join(disk.path, 'synced');
  const file = openSync(synced, 'w');
  writeSync(file, 'kept');
  fsyncSync(file);
  writeFileSync(join(disk.path, 'unsynced'), 'lost');
  await LoopDisk.cutPower([disk]);
  expect(await disk.isPoweredOff()).toBe(true);
  expect(() => fsyncSync(file)).toThrow('EIO');
  closeSync(file);
  await disk.remount();
  expect(await disk.isPoweredOff()).toBe(false);
  expect(readFileSync(synced, 'utf8')).toBe('kept');
  expect(existsSync(join(disk.path, 'unsynced'))).toBe(false);
});

test.skipIf(noLoopDisks)('a disk is remounted only after other mount namespaces have exited', async () => {
  const disk = await loopDisk();
  const other = spawn('unshare', ['--mount', 'sh', '-c', 'echo ready; read -r line']);
  await once(other.stdout, 'data');
  await LoopDisk.cutPower([disk]);
  const back = disk.remount();
  await until('the disk to be unmounted here', () =>
    readFileSync('/proc/self/mounts', 'utf8').includes(disk.path) ? undefined : true,
  );
  // Long enough for a disk that did not wait to have been remounted.
  await sleep(500);
  other.stdin.end();
  await back;
  expect(await disk.isPoweredOff()).toBe(false);
});

test.skipIf(noLoopDisks)('a disk can be filled up, and emptied again', async () => {
  const disk = await loopDisk();
  await disk.fill(0);
  expect(() => writeFileSync(join(disk.path, 'more'), 'x'.repeat(MIB))).toThrow('ENOSPC');
  disk.empty();
  writeFileSync(join(disk.path, 'more'), 'x'.repeat(MIB));
});

/** Script that repeatedly writes and syncs the same offset, printing each duration or error code. */
const WRITER = `
import fs, { writeSync, fdatasyncSync } from 'node:fs';
const file = fs.openSync(process.env.FILE, 'w');
writeSync(file, Buffer.alloc(4096), 0, 4096, 0);
setInterval(() => {
  const beginMs = performance.now();
  try {
    writeSync(file, Buffer.alloc(512, Date.now()), 0, 512, 0);
    if (process.env.GROWS) writeSync(file, Buffer.alloc(512), 0, 512, fs.fstatSync(file).size);
    fdatasyncSync(file);
    console.log('ms ' + Math.round(performance.now() - beginMs));
  } catch (error) {
    console.log(error.code);
  }
}, 20);
`;

const slow = (line: string): boolean => line.startsWith('ms ') && Number(line.slice(3)) >= 300;
const fast = (line: string): boolean => line.startsWith('ms ') && Number(line.slice(3)) < 300;

test.skipIf(noStrace)('strace can delay the syncs of a running process, and make them fail', async () => {
  const writer = child(WRITER, { FILE: join(temporaryDirectory(), 'file') });
  await writer.until('a sync', fast);
  const delay = await SyncTracer.attach(writer.pid, { kind: 'delay', delayMs: 300 });
  await writer.until('a slow sync', slow);
  await delay?.detach();
  await writer.until('a fast sync', fast);
  expect(delay?.hits).toBeGreaterThan(0);
  const failure = await SyncTracer.attach(writer.pid, { kind: 'eio' });
  await writer.until('a failed sync', (line) => line === 'EIO');
  await failure?.detach();
  await writer.until('a sync again', fast);
});

test('an in-process shim can delay syncs, and make them fail', async () => {
  const directory = temporaryDirectory();
  const disk = new InjectedDisk(directory, 'd');
  const writer = child(WRITER, { FILE: join(directory, 'file'), ...disk.environment });
  await writer.until('a sync', fast);
  disk.set({ syncDelayMs: 300 });
  await writer.until('a slow sync', slow);
  disk.set({ syncFails: true });
  await writer.until('a failed sync', (line) => line === 'EIO');
  disk.set({});
  await writer.until('a sync again', fast);
  expect(disk.hits).toBeGreaterThan(1);
});

test('on a simulated full disk, files cannot grow but can be overwritten', async () => {
  const directory = temporaryDirectory();
  const disk = new InjectedDisk(directory, 'd');
  const file = join(directory, 'file');
  const grows = child(WRITER, { FILE: file, GROWS: '1', ...disk.environment });
  const stays = child(WRITER, { FILE: `${file}2`, ...disk.environment });
  await Promise.all([grows.until('a sync', fast), stays.until('a sync', fast)]);
  disk.set({ full: true });
  await grows.until('a full disk', (line) => line === 'ENOSPC');
  await stays.until('a sync', fast);
  disk.set({});
  await grows.until('room again', fast);
});

test('random bytes of a file can be corrupted and restored', () => {
  const directory = temporaryDirectory();
  const path = join(directory, 'a.log');
  writeFileSync(path, 'x'.repeat(1_000) + '\0'.repeat(1_000));
  const random = new SeededRandom(5);
  for (let round = 0; round < 50; round++) {
    const damage = damageFile(directory, /\.log$/, random);
    expect(damage?.path).toBe(path);
    expect(damage?.offset).toBeLessThan(1_000); // Not in the zero-filled tail.
    expect(readFileSync(path, 'utf8')).not.toBe('x'.repeat(1_000) + '\0'.repeat(1_000));
    if (damage !== undefined) repairFile(damage);
    expect(readFileSync(path, 'utf8')).toBe('x'.repeat(1_000) + '\0'.repeat(1_000));
  }
  expect(damageFile(directory, /nothing/, random)).toBeUndefined();
});
