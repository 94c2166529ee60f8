import { mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { fileName } from '../../../src/node/audit/audit-files.ts';
import { AUDIT_LIMITS } from '../../../src/node/audit/audit-limits.ts';
import type { AuditEntry } from '../../../src/node/audit/audit-line.ts';
import { AuditTrail } from '../../../src/node/audit/audit-trail.ts';
import { SILENT_LOG } from '../../../src/node/event-log.ts';
import { LoopDisk } from '../../stress/faults/loop-disk.ts';
import { shell } from '../../support/shell.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const trailIn = (directory: string, limits: object = {}): AuditTrail =>
  new AuditTrail(directory, { ...AUDIT_LIMITS, ...limits }, SILENT_LOG);

function note(trail: AuditTrail, index: number): void {
  const by = { user: 'ann', address: '127.0.0.1' };
  trail.onChange({
    by,
    index,
    revision: index,
    wallMs: Date.now(),
    machine: 'kv',
    kind: 'put',
    record: undefined,
  });
  trail.flush();
}

async function indexesIn(trail: AuditTrail): Promise<readonly number[]> {
  const parts: Uint8Array[] = [];
  for await (const part of trail.read({})) parts.push(part);
  const lines = Buffer.concat(parts).toString().split('\n').slice(0, -1);
  return lines.map((line) => (JSON.parse(line) as AuditEntry).index);
}

test('after its files were deleted, a node records later changes in new files', async () => {
  const directory = temporaryDirectory();
  const trail = trailIn(directory);
  note(trail, 1);
  rmSync(join(directory, 'audit'), { recursive: true });
  note(trail, 2);
  note(trail, 3);
  expect(await indexesIn(trail)).toEqual([2, 3]);
  await trail.close();
});

test('a corrupt file does not hide the changes after it', async () => {
  const directory = temporaryDirectory();
  const trail = trailIn(directory, { auditFileBytes: 1 });
  for (const index of [1, 2, 3]) note(trail, index);
  await trail.close();
  const [first = ''] = readdirSync(join(directory, 'audit')).toSorted();
  expect(first).toMatch(/\.gz$/);
  writeFileSync(join(directory, 'audit', first), 'damaged');
  expect(await indexesIn(trail)).toEqual([2, 3]);
});

test.skipIf(LoopDisk.missing() !== undefined)(
  'after a full disk has space again, changes are recorded completely',
  async () => {
    const parent = temporaryDirectory();
    const disk = join(parent, 'disk');
    mkdirSync(disk);
    await shell('mount', '-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', disk);
    try {
      const trail = trailIn(disk);
      for (let index = 1; index <= 1_000; index++) note(trail, index);
      expect((await indexesIn(trail)).length).toBeLessThan(1_000);
      await shell('mount', '-o', 'remount,size=1m', disk);
      note(trail, 1_001);
      note(trail, 1_002);
      expect((await indexesIn(trail)).slice(-2)).toEqual([1_001, 1_002]);
      await trail.close();
    } finally {
      await shell('umount', '--lazy', disk);
    }
  },
);

test.skipIf(LoopDisk.missing() !== undefined).each([
  ['in one file', {}],
  ['in compressed files', { auditFileBytes: 1 }],
])('lines %s survive a power failure once the same or the next process has synced', async (_, limits) => {
  const disk = new LoopDisk(temporaryDirectory(), 'disk', 32 * 1024 * 1024);
  onTestFinished(() => disk.removeNow());
  await disk.create();
  const first = trailIn(disk.path, limits);
  for (const index of [1, 2]) note(first, index);
  await first.close();
  const second = trailIn(disk.path, limits);
  await second.sync();
  note(second, 3);
  await second.sync();
  await second.close();
  await LoopDisk.cutPower([disk]);
  await disk.remount();
  expect(await indexesIn(second)).toEqual([1, 2, 3]);
});

test.runIf(process.platform === 'linux')('syncs that keep failing warn once', async () => {
  const directory = temporaryDirectory();
  const warnings: string[] = [];
  const trail = new AuditTrail(directory, AUDIT_LIMITS, {
    ...SILENT_LOG,
    warn: (event) => warnings.push(event),
  });
  mkdirSync(join(directory, 'audit'));
  // This device accepts writes, and fails every sync.
  symlinkSync('/dev/null', join(directory, 'audit', fileName(1, 1)));
  for (const index of [1, 2, 3]) {
    note(trail, index);
    await trail.sync();
    await trail.sync();
  }
  await trail.close();
  expect(warnings).toEqual(['changes not synced']);
});

test.each([
  ['an empty compressed copy', `${fileName(1, 1)}.gz`],
  ['an empty last file', fileName(3, 3)],
])('after a crash has left %s, each change is recorded once', async (_, leftover) => {
  const directory = temporaryDirectory();
  const crashed = trailIn(directory);
  for (const index of [1, 2]) note(crashed, index);
  await crashed.close();
  writeFileSync(join(directory, 'audit', leftover), '');
  const trail = trailIn(directory);
  for (const index of [2, 3]) note(trail, index);
  await trail.close();
  expect(await indexesIn(trail)).toEqual([1, 2, 3]);
});
