import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  checkOutputPath,
  persistFile,
  persistFileBy,
  persistFileSync,
  makeDirectory,
  removeFileSync,
} from '../../../src/lib/files/persist-file.ts';
import { LoopDisk } from '../../stress/faults/loop-disk.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test.skipIf(LoopDisk.missing() !== undefined)(
  'persisted files, directories and removals survive a power failure',
  async () => {
    const disk = new LoopDisk(temporaryDirectory(), 'disk', 32 * 1024 * 1024);
    onTestFinished(() => disk.removeNow());
    await disk.create();
    const directory = join(disk.path, 'new/within');
    makeDirectory(directory);
    writeFileSync(join(directory, 'replaced'), 'old');
    await disk.sync();
    await persistFile(join(directory, 'replaced'), 'new');
    persistFileSync(join(directory, 'key'), 'secret', 0o600);
    makeDirectory(join(disk.path, 'last/one'));
    await LoopDisk.cutPower([disk]);
    await disk.remount();
    expect(readFileSync(join(directory, 'replaced'), 'utf8')).toBe('new');
    expect(readFileSync(join(directory, 'key'), 'utf8')).toBe('secret');
    expect(readdirSync(join(disk.path, 'last'))).toEqual(['one']);
    removeFileSync(join(directory, 'key'));
    await LoopDisk.cutPower([disk]);
    await disk.remount();
    expect(readdirSync(directory)).toEqual(['replaced']);
  },
);

test('a write that fails leaves the old file unchanged', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'list');
  await persistFile(file, 'old', { mode: 0o640 });
  expect(statSync(file).mode & 0o777).toBe(0o640);
  const failing = persistFileBy(file, async (output) => {
    await output.writeFile('half');
    throw new Error('the rest is missing');
  });
  await expect(failing).rejects.toThrow('the rest is missing');
  expect(readdirSync(directory)).toEqual(['list']);
  expect(readFileSync(file, 'utf8')).toBe('old');
});

test('a file that is replaced several times concurrently ends up with the last contents', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'list');
  const failing = persistFileBy(file, () => Promise.reject(new Error('the first one fails')));
  const others = Array.from({ length: 20 }, (_, at) => persistFile(file, 'x'.repeat(20 - at)));
  await expect(failing).rejects.toThrow('the first one fails');
  await Promise.all(others);
  expect(readFileSync(file, 'utf8')).toBe('x');
  expect(readdirSync(directory)).toEqual(['list']);
});

test('a directory, a device and a file in a missing directory are rejected', async () => {
  const directory = temporaryDirectory();
  mkdirSync(join(directory, 'folder'));
  for (const path of [join(directory, 'folder'), '/dev/null', join(directory, 'missing/file')])
    await expect(checkOutputPath(path)).rejects.toMatchObject({ code: 'CONFIG_INVALID' });
  expect(await checkOutputPath(join(directory, 'file'))).toBe(false);
});

test('a directory is created through a path that leaves a new one', () => {
  const directory = temporaryDirectory();
  mkdirSync(join(directory, 'old'));
  makeDirectory(`${directory}/old/new/../../other`);
  expect(readdirSync(directory)).toEqual(['old', 'other']);
});

test('removing a file of a missing directory does nothing', () => {
  expect(() => removeFileSync(join(temporaryDirectory(), 'missing/file'))).not.toThrow();
});
