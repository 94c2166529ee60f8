/** Commands on backups and directories explain what is wrong with a path, and never write to a wrong location. */

import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { run } from '../../../run-cli.ts';

test('an invalid file or directory is reported with an error code, and is left unchanged', async () => {
  const dir = temporaryDirectory();
  const [file, directory, missing] = [join(dir, 'file'), join(dir, 'folder'), join(dir, 'missing')];
  writeFileSync(file, 'no backup');
  mkdirSync(directory);
  writeFileSync(join(directory, 'notes'), 'mine');

  const failures: readonly (readonly [args: readonly string[], message: string, status: number])[] = [
    [['backup', 'verify', missing], `there is no file ${missing} (ENOENT)`, 2],
    [['backup', 'verify', directory], `${directory} is a directory, not a backup (EISDIR)`, 2],
    [['backup', 'verify', file], 'it is not a backup, or is truncated (BACKUP_CORRUPT)', 5],
    [['backup', 'restore', missing, join(dir, 'new')], `there is no file ${missing} (ENOENT)`, 2],
    [['backup', 'restore', file, directory], `${directory} is not empty (DIRECTORY_MISMATCH)`, 2],
    [['backup', 'restore', file, file], `${file} is a file, not a directory (DIRECTORY_MISMATCH)`, 2],
    [['backup', 'restore', missing, '--prefix', 'a'], `there is no file ${missing} (ENOENT)`, 2],
    [['backup', 'save', directory], `${directory} is not a regular file (CONFIG_INVALID)`, 2],
    [['backup', 'save', join(missing, 'x')], 'its directory does not exist (CONFIG_INVALID)', 2],
    [
      ['recover', directory, '--yes'],
      `${directory} is not the data directory of a node (DIRECTORY_MISMATCH)`,
      2,
    ],
    [['recover', file, '--yes'], `${file} is not the data directory of a node (DIRECTORY_MISMATCH)`, 2],
  ];
  await Promise.all(
    failures.map(async ([args, message, status]) => {
      const ended = await run(args, { endpoints: ['127.0.0.1:1'] });
      expect(ended.stderr).toContain(`${message}\n`);
      expect(ended.stderr).not.toContain('    at ');
      expect(ended).toMatchObject({ status, stdout: '' });
    }),
  );
  expect(readdirSync(dir).toSorted()).toEqual(['file', 'folder']);
  expect(readdirSync(directory)).toEqual(['notes']);
});
