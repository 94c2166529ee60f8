import type { Client } from '../../../client/client.ts';
import type { Erasure } from '../../../core/machine/store/history/mvcc-requests.ts';
import { sleep } from '../../../lib/process/retry.ts';

/** Interval in ms at which a waiting backup scheduler asks for erasures. */
const ERASURE_POLL_MS = 3_000;

/** Reads the cluster's latest erasure; undefined if there is none. Waits for the cluster as long as necessary. */
export async function latestErasure(client: Client, signal: AbortSignal): Promise<Erasure | undefined> {
  return (await client.past.erasures({ timeoutMs: Infinity, signal })).erasures[0];
}

/** Resolves once the cluster has an erasure after the known one, or the signal is aborted. */
export async function nextErasure(
  client: Client,
  known: Erasure | undefined,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    await sleep(ERASURE_POLL_MS, { signal });
    if (signal.aborted) return;
    const latest = await latestErasure(client, signal).catch(() => known);
    if (latest?.index !== known?.index) return;
  }
}
