import { LEASE_REQUESTS } from '../../core/machine/store/keys/lease-requests.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { performance } from '../../lib/process/node-globals.ts';
import { Backoff, sleep } from '../../lib/process/retry.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { toLeaseId } from '../lease/lease-id.ts';
import { CLOCK_DRIFT_SHARE, type Lease } from '../lease/lease.ts';
import { builtInMachineClient } from '../machine-client.ts';

const BACKOFF_MIN_MS = 20;
const BACKOFF_MAX_MS = 500;
/** Timeout of one attempt. It is short, because a pending call keeps the process alive. */
const ATTEMPT_MS = 2_000;

/**
 * Revokes the lease of a lock session that was not renewed in time. Log time skips a stall, so the cluster would keep
 * its locks for up to a whole TTL afterwards.
 *
 * Call it when the lease's signal aborts. The holders first get the time to stop that they would have before an expiry.
 * Never rejects, and lets the process exit while it waits.
 */
export async function revokeLostLease(channel: ClusterChannel, lease: Lease): Promise<void> {
  const stoppedMs = performance.now() + lease.ttlMs * CLOCK_DRIFT_SHARE;
  const backoff = new Backoff(BACKOFF_MIN_MS, BACKOFF_MAX_MS);
  const closed = new AbortController();
  const unlisten = channel.onClose(() => closed.abort());
  while (!closed.signal.aborted) {
    await sleep(backoff.nextMs(), { ref: false });
    const isDue = performance.now() >= Math.max(stoppedMs, lease.renewedMs + lease.ttlMs);
    if (isDue && channel.isUnavailable !== true && (await tryToRevoke(channel, lease))) break;
  }
  unlisten();
}

/** Returns false if another attempt may succeed. After a permanent error, the lease expires on its own. */
async function tryToRevoke(channel: ClusterChannel, { id }: Lease): Promise<boolean> {
  try {
    const leases = builtInMachineClient(channel, LEASE_REQUESTS);
    await leases.command({ kind: 'revoke', id: toLeaseId(id) }, { timeoutMs: ATTEMPT_MS });
    return true;
  } catch (error) {
    if (!(error instanceof StoreError) || error.code === 'CLOSED') return true;
    return !error.retryable && error.code !== 'SESSION_EXPIRED';
  }
}
