import { performance } from 'node:perf_hooks';
import type { Alert, Condition } from '../../../client/alerts/alerts-client.ts';
import {
  type ClusterState,
  type EvaluatedNode,
  hasFailed,
  type NodeStatus,
  PROBLEMS,
} from '../../../client/cluster/cluster-state.ts';
import type { AlarmKind } from '../../../lib/base/alarm-kind.ts';
import { classifyAlarms } from '../../../lib/base/classify-alarms.ts';
import { type ConditionName, conditionOf } from './condition-table.ts';
import { CLOCKS_MIN, LastKnownConditions } from './last-known-conditions.ts';

/** Maximum clock skew in ms. Certificates and logins require the clocks to agree within a few minutes. */
const SKEW_MS_MAX = 10_000;
/** Minimum window in ms over which disk latency is evaluated. The window must also contain `SYNCS_MIN` writes. */
const DISK_SPAN_MS = 20_000;
const SYNCS_MIN = 20;
const QUIET_SPANS = 6;

interface DiskSample {
  readonly atMs: number;
  readonly syncs: number;
  readonly slow: number;
  readonly isSlow: boolean;
}

interface AlarmAlert {
  readonly name: ConditionName;
  /** Whether the problem affects only the node that reports it. Otherwise it affects the whole cluster. */
  readonly isOwn: boolean;
}

const STORE_FULL: AlarmAlert = { name: 'store-full', isOwn: false };
const NODE_BUSY: AlarmAlert = { name: 'node-busy', isOwn: true };
/** An alarm raises no alert if it is only setup advice, or if polling detects the same problem sooner. */
const ALERTS: Readonly<Record<AlarmKind, AlarmAlert | undefined>> = {
  'backup-late': { name: 'backup-late', isOwn: false },
  'ca-expiry': { name: 'certificate', isOwn: false },
  certificate: { name: 'certificate', isOwn: true },
  'disk-full': { name: 'disk-full', isOwn: true },
  'disk-values-full': STORE_FULL,
  'idempotency-full': STORE_FULL,
  'index-failed': { name: 'index-failed', isOwn: false },
  'leader-distant': { name: 'node-slow', isOwn: false },
  'log-damaged': { name: 'node-damaged', isOwn: true },
  'machine-failed': { name: 'machine-failed', isOwn: false },
  'memory-exceeded': STORE_FULL,
  'node-behind': { name: 'node-behind', isOwn: false },
  'node-slow': { name: 'node-slow', isOwn: true },
  'node-unreachable': undefined,
  'query-slow': NODE_BUSY,
  'queues-full': STORE_FULL,
  'quota-full': { name: 'quota', isOwn: false },
  'rate-limited': NODE_BUSY,
  'state-damaged': { name: 'node-damaged', isOwn: false },
  'store-full': STORE_FULL,
};

/** Evaluates the health of the nodes. It retains their earlier state, because some problems only show over time. */
export class NodeConditions {
  /**
   * For each node that is down or partitioned, whether its failure put the quorum at risk. This is retained so that
   * the alert's name stays the same when other nodes fail or recover.
   */
  readonly #failed = new Map<number, boolean>();
  readonly #disks = new Map<number, DiskSample>();
  readonly #diskSpanMs: number;
  readonly #lastKnown: LastKnownConditions;
  /** Nodes whose disks an earlier process found to be slow. */
  readonly #wereSlow = new Set<number>();

  /**
   * @param delayFactor - multiplier for the window over which disks are evaluated
   * @param open - alerts that an earlier process has raised; their names are retained
   */
  constructor(
    delayFactor = 1,
    open: readonly (Pick<Alert, 'name' | 'subject'> & Partial<Pick<Alert, 'severity' | 'text'>>)[] = [],
  ) {
    this.#diskSpanMs = DISK_SPAN_MS * delayFactor;
    this.#lastKnown = new LastKnownConditions(open);
    for (const { name, subject } of open) {
      const id = Number(/^n(\d+)$/.exec(subject)?.[1]);
      if (name === 'majority-at-risk') this.#failed.set(id, true);
      else if (name === 'node-down' || name === 'node-cut-off')
        this.#failed.set(id, this.#failed.get(id) ?? false);
      else if (name === 'node-slow') this.#wereSlow.add(id);
    }
  }

  /** @param inMaintenance - members in maintenance mode, which raise no alerts */
  evaluate(state: ClusterState, inMaintenance: ReadonlySet<number> = new Set()): readonly Condition[] {
    const nodes = state.nodes.filter(
      ({ status, member }) => !inMaintenance.has(status?.nodeId ?? member?.id ?? 0),
    );
    const statuses = nodes.flatMap(({ status }) => status ?? []);
    const found = [
      ...this.#evaluateFailed(nodes, state),
      ...alarmConditions(statuses),
      ...clockConditions(statuses),
      ...statuses.flatMap((status) => this.#evaluateDisk(status)),
    ];
    return this.#lastKnown.addTo(found, state, nodes);
  }

  #evaluateFailed(nodes: readonly EvaluatedNode[], { isAtRisk }: ClusterState): readonly Condition[] {
    const failed = nodes.filter(hasFailed);
    for (const id of this.#failed.keys())
      if (!failed.some(({ member }) => member?.id === id)) this.#failed.delete(id);
    return failed.flatMap((node) => {
      const { member, name = '', condition } = node;
      const warning = conditionOf(condition === 'cut-off' ? 'node-cut-off' : 'node-down', name, textOf(node));
      if (member === undefined) return condition === 'cut-off' ? [warning] : [];
      const isRisk = this.#failed.get(member.id) ?? (member.role !== 'learner' && isAtRisk);
      this.#failed.set(member.id, isRisk);
      const text = textOf(node, ', and one more failure stops all writes');
      return isRisk ? conditionOf('majority-at-risk', name, text) : warning;
    });
  }

  /** Reports a disk as slow if most of its log writes since the last sample were slow. */
  #evaluateDisk({ nodeId, counts, alarms }: NodeStatus): readonly Condition[] {
    const { logSyncs: syncs, slowLogSyncs: slow } = counts;
    if (syncs === undefined || slow === undefined) return [];
    const atMs = performance.now();
    const last = this.#disks.get(nodeId);
    let isSlow = last?.isSlow ?? this.#wereSlow.has(nodeId);
    // The counters reset when the node restarts.
    let isDue = last === undefined || syncs < last.syncs;
    if (last !== undefined && !isDue) {
      const made = syncs - last.syncs;
      // A lightly loaded disk is evaluated over a longer window, and an idle disk does not count as slow.
      isDue = atMs - last.atMs >= this.#diskSpanMs * (made >= SYNCS_MIN ? 1 : QUIET_SPANS);
      if (isDue) isSlow = made >= SYNCS_MIN && 2 * (slow - last.slow) > made;
    }
    if (isDue) this.#disks.set(nodeId, { atMs, syncs, slow, isSlow });
    const text = `The disk of n${nodeId} takes more than 100 ms for most log writes.`;
    const isReported = alarms.some(({ kind }) => kind === 'node-slow');
    return isSlow && !isReported ? [conditionOf('node-slow', `n${nodeId}`, text)] : [];
  }
}

function textOf({ name, endpoint, condition }: EvaluatedNode, more = ''): string {
  return `Node ${name} at ${endpoint} ${PROBLEMS[condition]}${more}.`;
}

/** Detects clock skew against the median of the nodes' clocks. The local clock is not used, because it may be wrong. */
function clockConditions(statuses: readonly NodeStatus[]): readonly Condition[] {
  const clocks = statuses
    .flatMap(({ counts }) => counts['wallMs'] ?? [])
    .toSorted((one, other) => one - other);
  const median = clocks[Math.floor(clocks.length / 2)];
  if (median === undefined || clocks.length < CLOCKS_MIN) return [];
  return statuses.flatMap(({ nodeId, counts }) => {
    const skewMs = (counts['wallMs'] ?? median) - median;
    if (Math.abs(skewMs) <= SKEW_MS_MAX) return [];
    const way = skewMs > 0 ? 'ahead of' : 'behind';
    const text = `The clock of n${nodeId} is ${Math.round(Math.abs(skewMs) / 1_000)} s ${way} that of the other nodes.`;
    return [conditionOf('clock', `n${nodeId}`, text)];
  });
}

/** Converts node alarms into conditions. A cluster-wide problem that several nodes report becomes one condition. */
function alarmConditions(statuses: readonly NodeStatus[]): readonly Condition[] {
  const found = new Map<string, Condition>();
  for (const { kind, reporter, message } of statuses.flatMap(classifyAlarms)) {
    const alert = Object.hasOwn(ALERTS, kind) ? ALERTS[kind] : NODE_BUSY;
    if (alert === undefined) continue;
    const subject = alert.isOwn ? `n${reporter}` : '';
    const key = `${alert.name} ${subject}`;
    if (!found.has(key)) found.set(key, conditionOf(alert.name, subject, message));
  }
  return [...found.values()];
}
