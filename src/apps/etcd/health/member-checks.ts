/**
 * Health checks of the member that this server represents, which is the node beside it. The server keeps serving
 * through other nodes while that one is down, so a successful call says nothing about the member's health.
 */

import type { NodeStatus } from '../../../client/cluster/cluster-state.ts';
import { AUTH_REQUESTS } from '../../../core/machine/store/auth/auth-requests.ts';
import { equalBytes } from '../../../lib/base/equal-bytes.ts';
import { poll } from '../../../lib/process/retry.ts';
import type { ServedNode } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import type { Message } from '../messages/messages.ts';

/** Timeout in ms of one health check. It is below the 5 s for which `etcdctl` waits. */
export const CHECK_TIMEOUT_MS = 3_000;
const CATCH_UP_POLL_MS = 20;
const PROBED_KEY = new TextEncoder().encode('health');

/** Whether a request is the read with which `etcdctl endpoint health` probes a member. */
export function isHealthProbe({ key, range_end: end, serializable }: Message<'RangeRequest'>): boolean {
  return key.length === PROBED_KEY.length && end.length === 0 && !serializable && equalBytes(key, PROBED_KEY);
}

/**
 * Checks that the member is running and has a state to read from. It needs no quorum for that.
 *
 * @throws EtcdError
 */
export async function checkSerializableRead(node: ServedNode, timeoutMs: number): Promise<NodeStatus> {
  const status = await node.readOwnStatus(timeoutMs);
  if (status.role === 'forming') throw unhealthy('this member has not joined its cluster yet');
  return status;
}

/**
 * Checks that the member follows a leader that has a quorum, and that it applies what is committed.
 *
 * @throws EtcdError, StoreError
 */
export async function checkLinearizableRead(node: ServedNode, timeoutMs: number): Promise<void> {
  const deadlineMs = performance.now() + Math.min(timeoutMs, CHECK_TIMEOUT_MS);
  const leftMs = (): number => Math.max(1, deadlineMs - performance.now());
  const first = await checkSerializableRead(node, leftMs());
  if (first.leader === undefined) throw unhealthy('no leader');
  // Any linearizable query reveals the commit index, and this one needs no permission.
  const { index } = await node.client.machine(AUTH_REQUESTS).query({ kind: 'mode' }, { timeoutMs: leftMs() });
  if (first.appliedIndex >= index) return;
  await poll({ delayMs: CATCH_UP_POLL_MS }, async () => {
    const { appliedIndex } = await node.readOwnStatus(leftMs());
    if (appliedIndex >= index) return true;
    if (leftMs() > 2 * CATCH_UP_POLL_MS) return undefined;
    throw unhealthy(`this member is catching up: it has applied entry ${appliedIndex} of ${index}`);
  });
}

function unhealthy(text: string): EtcdError {
  return new EtcdError('unavailable', text);
}
