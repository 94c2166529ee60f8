import type { LocalCluster } from '../../../cluster/local-cluster.ts';
import { fetchStatus } from '../../../cluster/node-http.ts';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import type { ProcessState } from '../../../src/lib/platform/process-identity.ts';

const INTERVAL_MS = 200;

/** State of one node at one point in time. */
export interface NodeSample {
  readonly id: NodeId;
  readonly process: ProcessState;
  /** Undefined if the node did not respond. */
  readonly role: string | undefined;
  readonly term: number | undefined;
}

export interface Sample {
  readonly atMs: number;
  readonly nodes: readonly NodeSample[];
}

/** Polls the status of every node several times a second. Network faults do not affect it. */
export class Sampler {
  readonly samples: Sample[] = [];
  readonly #cluster: LocalCluster;
  readonly #beginMs: number;
  readonly #latest = new Map<NodeId, NodeSample>();
  readonly #pending = new Set<NodeId>();
  readonly #timer: NodeJS.Timeout;

  constructor(cluster: LocalCluster, beginMs: number) {
    this.#cluster = cluster;
    this.#beginMs = beginMs;
    this.#timer = setInterval(() => this.#sample(), INTERVAL_MS);
  }

  /** Leader with the highest term in the latest sample. */
  get leader(): NodeId | undefined {
    const leaders = [...this.#latest.values()].filter(
      ({ role, process }) => role === 'leader' && process === 'running',
    );
    return leaders.toSorted((a, b) => (b.term ?? 0) - (a.term ?? 0))[0]?.id;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #sample(): void {
    for (const id of this.#cluster.ids) void this.#pollNode(id);
    const nodes = this.#cluster.ids.flatMap((id) => this.#latest.get(id) ?? []);
    this.samples.push({ atMs: performance.now() - this.#beginMs, nodes });
  }

  async #pollNode(id: NodeId): Promise<void> {
    const process = this.#cluster.processState(id);
    if (process !== 'running') {
      this.#latest.set(id, { id, process, role: undefined, term: undefined });
      return;
    }
    if (this.#pending.has(id)) return;
    this.#pending.add(id);
    const status = await fetchStatus(this.#cluster.listenOf(id));
    this.#pending.delete(id);
    this.#latest.set(id, { id, process, role: status?.role, term: status?.term });
  }
}
