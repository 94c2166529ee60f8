/** Continuous backup to a destination whose segments the cluster has recorded under another path. */

import { cpSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { LogReader } from '../../../src/operations/backup/log/log-reader.ts';
import { DiskStorage } from '../../../src/operations/backup/storage/disk-storage.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { RevertedSite } from './reverted-site.ts';
import { FastForwardClock, directoryTarget } from './scheduler-fixture.ts';
import { Shipping } from './shipping.ts';

test('a moved destination is not read beyond the entries that the cluster still has', async () => {
  await using site = await RevertedSite.start();
  for (let left = 5; left > 0; left--) await site.isShipped(await site.write());
  await site.shipping.stop();
  const { lastIndex } = (await site.shipping.ranges()).at(-1)!;
  await site.client.past.erase();
  const reader = new LogReader(site.client);
  await until('the compaction', () =>
    reader.read(lastIndex, new AbortController().signal).then(
      () => false,
      (error: unknown) => error instanceof StoreError && error.code === 'REVISION_COMPACTED',
    ),
  );

  const [moved, storage] = [temporaryDirectory(), new DiskStorage()];
  cpSync(site.directory, moved, { recursive: true });
  using readWhole = vi.spyOn(storage, 'readWhole');
  const clock = new FastForwardClock('2026-01-01T13:00Z');
  site.shipping = new Shipping(site.client, directoryTarget(site.client, moved, [], storage), {}, clock);
  await site.shipping.based(2);
  expect(readWhole.mock.calls.filter(([path]) => path.endsWith('.log'))).toHaveLength(1);
});
