/** The worker thread of a `ThreadedFaultNetwork`. An uncaught error terminates it, and the other thread reports that. */

import { parentPort, workerData } from 'node:worker_threads';
import { present, unreachable } from '../../../src/lib/base/assert.ts';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { FaultNetwork, type Link, type ProxiedNode } from './fault-network.ts';
import { type LinkFault, sharedCounts } from './link-fault.ts';

export interface ProxyWorkerData {
  readonly seed: number;
  /** Memory of the fault counts. */
  readonly counts: SharedArrayBuffer;
}

/** A call of the worker's `FaultNetwork`. */
export type ProxyCall =
  | { readonly kind: 'add'; readonly node: ProxiedNode }
  | { readonly kind: 'remove'; readonly id: NodeId }
  | {
      readonly kind: 'inject';
      readonly faultId: number;
      readonly links: readonly Link[];
      readonly fault: LinkFault;
    }
  | { readonly kind: 'heal'; readonly faultId: number };

export interface ProxyRequest {
  readonly requestId: number;
  readonly call: ProxyCall;
}

export interface ProxyResponse {
  readonly requestId: number;
  /** Why the call failed; undefined if it has taken effect. */
  readonly error: unknown;
}

const port = present(parentPort ?? undefined, 'this module runs in a worker thread');
const { seed, counts } = workerData as ProxyWorkerData;
const network = new FaultNetwork(new SeededRandom(seed), sharedCounts(counts));
const heals = new Map<number, () => void>();

port.on('message', ({ requestId, call }: ProxyRequest) => {
  const respond = (error?: unknown): void => port.postMessage({ requestId, error } satisfies ProxyResponse);
  execute(call).then(() => respond(), respond);
});

async function execute(call: ProxyCall): Promise<void> {
  switch (call.kind) {
    case 'add':
      return network.add(call.node);
    case 'remove':
      return network.remove(call.id);
    case 'inject':
      return void heals.set(call.faultId, network.inject(call.links, call.fault));
    case 'heal':
      heals.get(call.faultId)?.();
      return void heals.delete(call.faultId);
    default:
      return unreachable(call);
  }
}
