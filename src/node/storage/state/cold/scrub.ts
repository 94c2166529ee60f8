import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../../../lib/base/errors.ts';
import { LargeFileReader } from '../large-files.ts';
import { createBlockScratch } from '../state-block.ts';
import { hasExternalCause } from '../state-errors.ts';
import type { ColdFiles } from './cold-files.ts';

/** An extent counts as at least this large, since each costs a read of the disk. */
const EXTENT_BYTES_MIN = 64 * 1024;
const PASS_PAUSE_MS = 1_000;

/** The scrubber: verifies all cold values again and again, until the signal is aborted or one is damaged. */
export async function scrub(cold: ColdFiles, bytesPerSecond: number, signal: AbortSignal): Promise<void> {
  const scratch = createBlockScratch();
  const pause = (ms: number): Promise<boolean> => sleep(ms, true, { signal, ref: false }).catch(() => false);
  while (await pause(PASS_PAUSE_MS)) {
    for (const [number, extent] of cold.extents.entries()) {
      const reader = new LargeFileReader(extent.directory);
      const reason = await reader.read(extent, scratch.take(extent.length)).then(
        (bytes) => (bytes === undefined ? 'are corrupt' : undefined),
        (error: unknown) => (hasExternalCause(error) ? undefined : `cannot be read: ${errorMessage(error)}`),
      );
      await reader.close().catch(() => undefined);
      // The extent may have been moved or deleted during the read.
      if (reason !== undefined && cold.extents.get(number) === extent) {
        cold.unreadable(`the values at byte ${extent.offset} of ${extent.path} ${reason}`);
        return;
      }
      if (!(await pause((1_000 * Math.max(EXTENT_BYTES_MIN, extent.length)) / bytesPerSecond))) return;
    }
  }
}
