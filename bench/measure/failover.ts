import { setTimeout as sleep } from 'node:timers/promises';
import { waitUntil } from '../../cluster/wait-until.ts';
import type { FailureSignal, FailoverTarget } from '../targets/target.ts';

const PUT_EVERY_MS = 10;
/** Deadline of each put, in both stores. It exceeds the longest election timeout. */
const PUT_TIMEOUT_MS = 3_000;
/** Pause before each failure. A node that was just restarted does not vote for one election timeout. */
const SETTLE_MS = 1_000;
const OUTAGE_MS_MAX = 60_000;
const VALUE = new Uint8Array(256);

/**
 * Sends the leader a signal, then starts puts at a fixed rate, whether or not earlier ones have completed. Returns the
 * time to the first acknowledged put in ms, once the former leader has rejoined.
 */
export async function measureFailover(store: FailoverTarget, signal: FailureSignal): Promise<number> {
  await sleep(SETTLE_MS);
  await waitUntil({ what: `${store.name} accepts a put`, timeoutMs: OUTAGE_MS_MAX }, () => tryPut(store));
  const failedMs = await store.failLeader(signal);
  const acknowledgedMs: number[] = [];
  const put = async (): Promise<void> => {
    if (await tryPut(store)) acknowledgedMs.push(performance.now());
  };
  while (acknowledgedMs.length === 0) {
    if (performance.now() - failedMs > OUTAGE_MS_MAX) throw new Error(`${store.name} did not fail over`);
    // A signal takes effect asynchronously, so the leader could still serve an immediate put.
    await sleep(PUT_EVERY_MS);
    void put();
  }
  await store.revive();
  return Math.min(...acknowledgedMs) - failedMs;
}

async function tryPut(store: FailoverTarget): Promise<true | undefined> {
  try {
    await store.putWithin('failover', VALUE, PUT_TIMEOUT_MS);
    return true;
  } catch {
    return undefined; // a later put will succeed
  }
}
