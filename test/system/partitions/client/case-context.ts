import type { VirtualCluster } from '../../../support/virtual/virtual-cluster.ts';
import type { VirtualProcess } from '../../../support/virtual/virtual-process.ts';
import type { World } from '../../../support/virtual/world.ts';
import type { Checker } from './checker.ts';
import type { Operator } from './operator.ts';

/** An application's claim to a lease or a lock. */
export interface Claim {
  readonly signal: AbortSignal;
  readonly process: VirtualProcess;
}

/** What the applications of one case share. */
export class CaseContext {
  readonly world: World;
  readonly cluster: VirtualCluster;
  readonly operator: Operator;
  readonly checker: Checker;
  /** The acknowledged puts of shared keys. */
  readonly puts: { readonly revision: number; readonly acknowledgedMs: number }[] = [];
  /** By the key that is attached to the lease. */
  readonly leases: Map<string, Claim> = new Map();
  /** By fencing token. */
  readonly lockHolders: Map<number, Claim> = new Map();
  lastLockToken = 0;
  /** Whether any fault or operation has begun. */
  isDisturbed = false;
  /** For each call that has sent a job, the ids of the jobs that ran with its payload. */
  readonly jobRuns: Map<number, Set<unknown>> = new Map();
  #lastId = 0;

  constructor(world: World, cluster: VirtualCluster, operator: Operator, checker: Checker) {
    this.world = world;
    this.cluster = cluster;
    this.operator = operator;
    this.checker = checker;
  }

  /** Numbers calls and watches in program order. */
  nextId(): number {
    return ++this.#lastId;
  }

  /** Returns the highest revision of a put that was acknowledged at least this long ago. */
  acknowledgedRevision(ageMs = 0): number {
    const puts = this.puts.filter(({ acknowledgedMs }) => acknowledgedMs <= performance.now() - ageMs);
    return Math.max(0, ...puts.map(({ revision }) => revision));
  }
}

/** Whether the application acts on its claim. The manual exempts a paused process, which cannot notice an abort. */
export function isActive({ signal, process }: Claim): boolean {
  return !signal.aborted && !process.isPaused;
}
