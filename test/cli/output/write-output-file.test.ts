import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type OutputFileOptions, writeOutputFile } from '../../../cli/output/write-output-file.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

function write(path: string, options: OutputFileOptions = {}): Promise<void> {
  return writeOutputFile(path, (file) => file.writeFile('list 2'), options);
}

function isOwn(start: Buffer): boolean {
  return start.toString().startsWith('list ');
}

test('a command replaces its own files and empty files, and any other file only with --force', async () => {
  const directory = temporaryDirectory();
  const path = join(directory, 'file');
  for (const former of [undefined, '', 'list 1']) {
    if (former !== undefined) await writeFile(path, former);
    await write(path, { isOwn });
    expect(await readFile(path, 'utf8')).toBe('list 2');
  }
  const refusal = { code: 'BAD_USAGE', message: expect.stringContaining('add --force') };
  await expect(write(path)).rejects.toMatchObject(refusal);
  await writeFile(path, 'a letter');
  await expect(write(path, { isOwn })).rejects.toMatchObject(refusal);
  expect(await readFile(path, 'utf8')).toBe('a letter');
  await write(path, { isOwn, force: true });
  expect(await readFile(path, 'utf8')).toBe('list 2');
  expect(await readdir(directory)).toEqual(['file']);
});

test("a missing directory, or a directory at the file's path, gives a clear error", async () => {
  const directory = temporaryDirectory();
  const refusal = { code: 'CONFIG_INVALID' };
  await expect(write(join(directory, 'missing', 'file'))).rejects.toMatchObject(refusal);
  await expect(write(directory, { force: true })).rejects.toMatchObject(refusal);
});
