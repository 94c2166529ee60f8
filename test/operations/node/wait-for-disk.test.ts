import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { waitForDisk } from '../../../src/operations/node/wait-for-disk.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

test('a new node does not start in a directory whose disk is not mounted yet', async () => {
  const directory = temporaryDirectory();
  const tables = { configured: join(directory, 'fstab'), mounted: join(directory, 'mounts') };
  const disk = join(directory, 'my disk');
  const mountPoint = disk.replace(' ', String.raw`\040`);
  await mkdir(disk);
  const root = '/dev/sda1 / ext4 rw 0 0\n';
  await writeFile(
    tables.configured,
    `# disks\n${root}UUID=2 ${mountPoint}/ ext4 nofail 0 2\nUUID=3 none swap sw 0 0\n`,
  );
  await writeFile(tables.mounted, root);
  const logged: unknown[] = [];
  const note = (event: string, fields: unknown): void => void logged.push([event, fields]);
  const log = { info: note, warn: note, error: note };
  await waitForDisk(join(directory, 'elsewhere'), log, tables);
  expect(logged).toEqual([]);
  const begun = waitForDisk(join(disk, 'node'), log, tables);
  await until('the warning', () => logged.length > 0);
  expect(logged).toEqual([['waiting for its disk', expect.objectContaining({ next: `mount ${disk}` })]]);
  await writeFile(tables.mounted, `${root}/dev/sdb1 ${mountPoint} ext4 rw 0 0\n`);
  await begun;
});
