import { performance } from 'node:perf_hooks';
import type { Alert, Condition } from '../../../client/alerts/alerts-client.ts';
import {
  type ClusterState,
  type EvaluatedNode,
  hasFailed,
  type NodeStatus,
  PROBLEMS,
} from '../../../client/cluster/cluster-state.ts';
import { decodeReason } from '../../../lib/base/error-reason.ts';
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

interface AlarmKind {
  readonly name: ConditionName;
  /** Whether the problem affects only the node that reports it. Otherwise it affects the whole cluster. */
  readonly isOwn: boolean;
}

/** Alarm codes that raise no alert: they are only setup advice, or polling detects the same problem sooner. */
const IGNORED_ALARMS: ReadonlySet<string> = new Set(['UNPROTECTED', 'UNREACHABLE']);

const STORE_FULL: AlarmKind = { name: 'store-full', isOwn: false };
const QUOTA: AlarmKind = { name: 'quota', isOwn: false };
const KINDS: Readonly<Record<string, AlarmKind>> = {
  BACKUP_LATE: { name: 'backup-late', isOwn: false },
  CERTIFICATE_REFUSED: { name: 'certificate', isOwn: true },
  INDEX_FAILED: { name: 'index-failed', isOwn: false },
  LEARNER_BEHIND: { name: 'node-behind', isOwn: false },
  LOG_CORRUPT: { name: 'node-damaged', isOwn: true },
  MACHINE_FAILED: { name: 'machine-failed', isOwn: false },
  NO_SPACE: { name: 'disk-full', isOwn: true },
  STATE_CORRUPT: { name: 'node-damaged', isOwn: false },
  TIMEOUT: { name: 'node-slow', isOwn: false },
};
const KINDS_BY_REASON: Readonly<Record<string, AlarmKind>> = {
  'ca-expiry': { name: 'certificate', isOwn: false },
  'slow-node': { name: 'node-slow', isOwn: true },
};
const DEFAULT_KIND: AlarmKind = { name: 'node-busy', isOwn: true };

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
   * @param patience - multiplier for the window over which disks are evaluated
   * @param open - alerts that an earlier process has raised; their names are retained
   */
  constructor(
    patience = 1,
    open: readonly (Pick<Alert, 'name' | 'subject'> & Partial<Pick<Alert, 'severity' | 'text'>>)[] = [],
  ) {
    this.#diskSpanMs = DISK_SPAN_MS * patience;
    this.#lastKnown = new LastKnownConditions(open);
    for (const { name, subject } of open) {
      const id = Number(/^n(\d+)$/.exec(subject)?.[1]);
      if (name === 'majority-at-risk') this.#failed.set(id, true);
      else if (name === 'node-down' || name === 'node-cut-off')
        this.#failed.set(id, this.#failed.get(id) ?? false);
      else if (name === 'node-slow') this.#wereSlow.add(id);
    }
  }

  /** @param held - members in maintenance mode, which raise no alerts */
  evaluate(state: ClusterState, held: ReadonlySet<number> = new Set()): readonly Condition[] {
    const nodes = state.nodes.filter(({ status, member }) => !held.has(status?.nodeId ?? member?.id ?? 0));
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
    const isReported = alarms.some((alarm) => decodeReason(alarm) === 'slow-node');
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
  for (const { nodeId, alarms, counts } of statuses) {
    const { storeAlarms = 0, quotaAlarms = 0 } = counts;
    for (const [at, { code, message }] of alarms.entries()) {
      if (IGNORED_ALARMS.has(code)) continue;
      // Store, quota and disk alarms share one code, so their position in the list tells them apart.
      const full = at < storeAlarms ? STORE_FULL : at < storeAlarms + quotaAlarms ? QUOTA : undefined;
      const kind = KINDS_BY_REASON[decodeReason({ code, message }) ?? ''] ?? KINDS[code];
      const { name, isOwn: isNodeLocal } = full ?? kind ?? DEFAULT_KIND;
      const subject = isNodeLocal ? `n${nodeId}` : '';
      const key = `${name} ${subject}`;
      if (!found.has(key)) found.set(key, conditionOf(name, subject, message));
    }
  }
  return [...found.values()];
}
