import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { waitForDisk } from '../../../src/operations/node/wait-for-disk.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

test('a new node does not start in a directory whose disk is not mounted yet', async () => {
  const directory = temporaryDirectory();
  const tables = { wanted: join(directory, 'fstab'), mounted: join(directory, 'mounts') };
  const disk = join(directory, 'my disk');
  const place = disk.replace(' ', String.raw`\040`);
  await mkdir(disk);
  const root = '/dev/sda1 / ext4 rw 0 0\n';
  await writeFile(
    tables.wanted,
    `# disks\n${root}UUID=2 ${place}/ ext4 nofail 0 2\nUUID=3 none swap sw 0 0\n`,
  );
  await writeFile(tables.mounted, root);
  const said: unknown[] = [];
  const note = (event: string, fields: unknown): void => void said.push([event, fields]);
  const log = { info: note, warn: note, error: note };
  await waitForDisk(join(directory, 'elsewhere'), log, tables);
  expect(said).toEqual([]);
  const begun = waitForDisk(join(disk, 'node'), log, tables);
  await until('the warning', () => said.length > 0);
  expect(said).toEqual([['waiting for its disk', expect.objectContaining({ next: `mount ${disk}` })]]);
  await writeFile(tables.mounted, `${root}/dev/sdb1 ${place} ext4 rw 0 0\n`);
  await begun;
});
