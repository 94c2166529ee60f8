import type { Client } from '../../../../src/client/client.ts';
import type { ReadOptions } from '../../../../src/client/options.ts';
import { poll } from '../../../../src/lib/process/retry.ts';

/** Maximum time in ms to wait for a newly started process to win an election. */
const ELECTION_WAIT_MS = 2_000;
const POLL_INTERVAL_MS = 250;

/**
 * Returns whether an election has a leader. If it has none, waits briefly, since a candidate may have just started.
 * Also returns true if the election cannot be read, for example for lack of permission.
 */
export async function hasElectedLeader(
  client: Client,
  election: string,
  call: ReadOptions,
): Promise<boolean> {
  const endMs = performance.now() + ELECTION_WAIT_MS;
  return poll({ delayMs: POLL_INTERVAL_MS, signal: call.signal }, async () => {
    const leader = await client.locks
      .election(election)
      .leader(call)
      .catch(() => 'unknown');
    if (leader !== undefined) return true;
    return performance.now() > endMs ? false : undefined;
  });
}
