import { setTimeout as sleep } from 'node:timers/promises';
import { fetchStatus } from '../../../../cluster/node-http.ts';
import { waitUntil } from '../../../../cluster/wait-until.ts';
import { connect } from '../../../../src/client/client.ts';
import type { Client } from '../../../../src/client/client.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { probe } from '../../../support/probe.ts';
import type { FaultContext } from './fault-context.ts';

/** Long enough for the other faults of the round to end first. */
export const DONE_TIMEOUT_MS = 90_000;
const CALL_TIMEOUT_MS = 5_000;
const RETRY_DELAY_MS = 200;
const READY_TIMEOUT_MS = 1_000;

/** Connects a client that administers the cluster, as an operator would. */
export function connectOperator({ cluster }: FaultContext): Client {
  return connect(cluster.endpoints, { name: 'operator', timeoutMs: CALL_TIMEOUT_MS });
}

/** Retries a request that may fail because of other faults, until it succeeds or `DONE_TIMEOUT_MS` elapses. */
export async function retryUntilDone<T>(what: string, act: () => Promise<T | undefined>): Promise<T> {
  let last: unknown;
  try {
    return await waitUntil({ what, timeoutMs: DONE_TIMEOUT_MS }, async () => {
      try {
        return await act();
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        last = error;
        await sleep(RETRY_DELAY_MS);
        return undefined;
      }
    });
  } catch (error) {
    throw new Error(`${what}: ${String(error)}; the last answer was ${String(last)}`, { cause: error });
  }
}

/**
 * Waits until a node has applied an entry that no node had committed before this call. This proves that the node is a
 * working member and that its disk works.
 */
export async function waitUntilReplicating({ cluster }: FaultContext, id: NodeId): Promise<void> {
  const before = (await cluster.report()).map(({ status }) => status?.commitIndex ?? 0);
  const committed = Math.max(...before);
  const what = `node ${id} to apply more than entry ${committed}`;
  await waitUntil({ what, timeoutMs: DONE_TIMEOUT_MS }, async () => {
    cluster.requireLiving(id);
    const status = await fetchStatus(cluster.listenOf(id));
    return status !== undefined && status.appliedIndex > committed ? true : undefined;
  });
}

/**
 * Waits until a node reports that it is ready, as an operator would before the next step.
 *
 * @param requireLiving - throws if the node has exited
 */
export async function untilReady(address: string, requireLiving: () => void): Promise<void> {
  const what = `the node at ${address} to be ready`;
  await waitUntil({ what, timeoutMs: DONE_TIMEOUT_MS }, async () => {
    requireLiving();
    return (await isReady(address)) || undefined;
  });
}

async function isReady(address: string): Promise<boolean> {
  try {
    const { ok } = await probe(`http://${address}/ready`, { signal: AbortSignal.timeout(READY_TIMEOUT_MS) });
    return ok;
  } catch {
    return false; // The node is still starting.
  }
}
