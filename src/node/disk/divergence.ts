import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describeDivergence } from '../../core/replica/audits/state-audit.ts';
import type { Divergence } from '../../core/replica/shared/status.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { replaceFile } from '../../lib/files/atomic-file.ts';
import { diskError, unlessMissing } from '../../lib/files/disk-error.ts';
import { syncDirectory } from '../../lib/platform/sync-directory.ts';
import type { StopReason } from '../stop-reason.ts';

const NAME = 'diverged';

/** Marks the state in a data directory as diverged and unusable, and returns the node's stop reason. */
export async function noteDivergence(
  directory: string,
  divergence: Divergence,
): Promise<Extract<StopReason, { kind: 'failed' }>> {
  const message = `${directory}: ${describeDivergence(divergence)}`;
  await replaceFile(join(directory, NAME), `${message}\n`).catch(() => undefined);
  return { kind: 'failed', code: 'STATE_CORRUPT', message };
}

/**
 * Checks that `noteDivergence` has not marked the state as diverged. With `rebuild`, removes the marker instead.
 *
 * @returns the reason to quarantine the state; undefined if the state can be used
 * @throws StoreError STATE_CORRUPT, DISK_FULL, DISK_FAILED
 */
export async function checkDivergence(
  directory: string,
  { rebuild }: { readonly rebuild: boolean },
): Promise<string | undefined> {
  const path = join(directory, NAME);
  try {
    const message = await unlessMissing(readFile(path, 'utf8'));
    if (!rebuild && message === undefined) return undefined;
    if (!rebuild) throw new StoreError('STATE_CORRUPT', `${path}: ${message?.trim()}`);
    await rm(path, { force: true });
    await syncDirectory(directory);
    return 'it is to be rebuilt';
  } catch (error) {
    throw diskError(error, `reading ${path}`);
  }
}
