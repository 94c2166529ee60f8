import {
  type ClusterState,
  type EvaluatedNode,
  PROBLEMS,
} from '../../../src/client/cluster/cluster-state.ts';
import type { AlarmKind } from '../../../src/lib/base/alarm-kind.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';

/** The alarms for which etcdctl calls an endpoint unhealthy: its NOSPACE and CORRUPT. */
const UNHEALTHY_ALARMS: readonly AlarmKind[] = ['store-full', 'disk-full', 'state-damaged', 'log-damaged'];

/** What etcdctl's `endpoint status` and `endpoint health` ask. */
export interface EndpointCheck {
  readonly check: 'status' | 'health';
  /** The addresses to check; undefined for all members. */
  readonly endpoints: readonly string[] | undefined;
}

/** @throws StoreError unless each endpoint responds itself. For `health`, it must also be able to serve writes. */
export function checkEndpoints({ nodes }: ClusterState, { check, endpoints }: EndpointCheck): void {
  for (const node of nodes) {
    if (endpoints?.includes(node.endpoint) === false) continue;
    checkResponse(node);
    if (node.relayedBy !== undefined) throw nodeError(node, 'responds only through another node');
    if (check === 'status') continue;
    if (node.condition !== 'well')
      throw nodeError(node, PROBLEMS[node.condition] ?? 'is not in this cluster');
    const alarm = node.status?.alarms.find(({ kind }) => UNHEALTHY_ALARMS.includes(kind));
    if (alarm !== undefined)
      throw new StoreError(alarm.code, `${nameOf(node)} is unhealthy: ${alarm.message}`);
  }
}

/** @throws StoreError UNREACHABLE, or the node's refusal, if the node has not reported its status */
export function checkResponse(node: EvaluatedNode): void {
  if (node.condition === 'refusing' && node.error !== undefined) throw node.error;
  if (node.status === undefined) throw nodeError(node, 'does not respond');
}

function nodeError(node: EvaluatedNode, problem: string): StoreError {
  const advice = '`npx kvorum status` shows all nodes, and whether they have a quorum.';
  return new StoreError('UNREACHABLE', `${nameOf(node)} ${problem}`, { advice });
}

function nameOf({ name, endpoint }: EvaluatedNode): string {
  return name === undefined ? endpoint : `${name} at ${endpoint}`;
}
