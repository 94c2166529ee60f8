import { ERROR_FACTS, StoreError } from '../../lib/base/errors.ts';
import { retry } from '../../lib/process/retry.ts';
import type { EventLog } from '../../node/event-log.ts';

const RETRY_MS = 1_000;

/**
 * Starts a node. If the disk is full, logs the error once and retries until there is space. It does not exit, because
 * the service manager would give up after a few restarts.
 */
export async function waitForSpace<T>(
  log: EventLog,
  start: () => Promise<T>,
  retryMs: number = RETRY_MS,
): Promise<T> {
  const shouldRetry = (error: unknown, attempt: number): boolean => {
    if (!(error instanceof StoreError) || error.code !== 'DISK_FULL') return false;
    const { code, message } = error;
    const advice = error.advice === ERROR_FACTS[code].advice ? 'Free some space.' : error.advice;
    if (attempt === 1) log.error('waits for disk space', { code, message, advice });
    return true;
  };
  return retry({ delayMs: retryMs, shouldRetry }, start);
}
