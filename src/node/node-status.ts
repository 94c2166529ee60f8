import { QUEUES } from '../core/machine/features/queue/queue-requests.ts';
import { STATE_LIMIT_CAUSES, STORE_FULL_SHARE } from '../core/machine/framework/limits.ts';
import type { FailedMigration } from '../core/machine/root/versions/machines-requests.ts';
import { describeDivergence } from '../core/replica/audits/state-audit.ts';
import {
  describeIdempotencyRecords,
  IDEMPOTENCY_ADVICE,
} from '../core/replica/shared/idempotency-records.ts';
import type { RaftStatus, ReplicaStatus, SnapshotRefusal } from '../core/replica/shared/status.ts';
import type { Index, NodeId } from '../lib/base/flavor.ts';
import { PROTOCOL_VERSION } from '../lib/base/version.ts';
import { sizeText } from '../lib/text/size.ts';
import type { Alarm, NodeStatus } from '../wire/client-frames.ts';
import type { NodeConfig } from './config.ts';
import type { EventLog } from './event-log.ts';
import { quotaAlarms } from './quota-report.ts';
import type { ConnectionCounts } from './transport/connection-counts.ts';

const FORMING_STATUS = {
  role: 'forming',
  term: 0,
  leader: undefined,
  commitIndex: 0,
  appliedIndex: 0,
  firstIndex: 0,
  lastIndex: 0,
  revision: 0,
  compactedRevision: 0,
  sessions: 0,
  watches: 0,
  stateBytes: 0,
  stateShare: 0,
  stateLimit: undefined,
} as const;

/**
 * Returns the current status of a node. Without a replica, its role is `forming`.
 *
 * @param alarms - additional alarms that the replica does not know about
 * @param counts - additional counts that the replica does not know about
 */
export function nodeStatus(
  config: NodeConfig,
  replica: ReplicaStatus | undefined,
  { clients, peers }: { readonly clients: ConnectionCounts; readonly peers: ConnectionCounts },
  uptimeMs: number,
  alarms: readonly Alarm[],
  counts: NodeStatus['counts'],
): NodeStatus {
  const { role, term, leader, commitIndex, appliedIndex, firstIndex, lastIndex } = replica ?? FORMING_STATUS;
  const { revision, compactedRevision, sessions, watches, stateBytes } = replica ?? FORMING_STATUS;
  const { stateLimit, stateShare } = replica ?? FORMING_STATUS;
  const full =
    replica === undefined
      ? []
      : [...capacityAlarms(replica), ...diskValueAlarms(replica), ...memoryAlarms(replica)];
  // Only the leader reports quota alarms, since all nodes have the same quota counts.
  const fullQuotas = replica?.role === 'leader' ? quotaAlarms(replica.quotas) : [];
  return {
    nodeId: config.id,
    clusterId: config.clusterId,
    version: config.version,
    protocol: PROTOCOL_VERSION,
    clusterVersion: replica?.clusterVersion ?? 0,
    pid: process.pid,
    role,
    term,
    leader,
    commitIndex,
    appliedIndex,
    firstIndex,
    lastIndex,
    revision,
    compactedRevision,
    sessions,
    counts: {
      ...replica?.counts,
      ...counts,
      encryptedClients: clients.encrypted,
      plainClients: clients.plain,
      encryptedPeers: peers.encrypted,
      plainPeers: peers.plain,
      ...(stateLimit !== undefined && {
        stateBytesUsed: Math.round(stateShare * stateLimit.bytes),
        stateBytesMax: stateLimit.bytes,
        stateLimitMember: stateLimit.member ?? 0,
        stateLimitCause: STATE_LIMIT_CAUSES.indexOf(stateLimit.cause),
      }),
      ...(replica?.diskValues && {
        diskValueBytes: replica.diskValues.bytes,
        diskValueBytesMax: replica.diskValues.bytesMax,
      }),
      ...(config.valuesOnDisk === true && { valuesOnDisk: 1 }),
      storeAlarms: full.length,
      quotaAlarms: fullQuotas.length,
    },
    watches,
    connections: clients.encrypted + clients.plain,
    stateBytes,
    uptimeMs: Math.round(uptimeMs),
    ...(replica !== undefined && replica.machines.length > 0 && { machines: replica.machines }),
    alarms: [...full, ...fullQuotas, ...alarmsOf(replica), ...alarms],
  };
}

/** Store usage alarm thresholds, as fractions of `stateBytesMax`. */
const ALARMS = [
  { share: STORE_FULL_SHARE, state: 'full' },
  { share: 0.9, state: 'nearly full' },
  { share: 0.8, state: 'getting full' },
] as const;

/** Alarm threshold for queue messages and for idempotency records, as a fraction of their budgets. */
const BUDGET_ALARM = 0.8;

/** Number of refusals of a snapshot that raises an alarm. A single one may be due to a damaged message. */
const SNAPSHOT_REFUSALS_ALARM = 3;

/** Maximum number of queues that an alarm names. */
const QUEUES_SHOWN_MAX = 3;

/** Maximum number of characters of a key in an alarm. */
const KEY_SHOWN_MAX = 200;

function alarmsOf(replica: ReplicaStatus | undefined): readonly Alarm[] {
  const alarms: Alarm[] = [];
  if (replica?.damagedTo !== undefined) {
    const { lastIndex, damagedTo } = replica;
    const message =
      lastIndex < damagedTo
        ? `log entries between ${lastIndex + 1} and ${damagedTo} are damaged; they are being fetched from the other nodes`
        : `the log was damaged up to entry ${damagedTo}; its repair is being written to the disk`;
    alarms.push({ code: 'LOG_CORRUPT', kind: 'log-damaged', message });
  }
  for (const divergence of replica?.divergences ?? [])
    alarms.push({
      code: 'STATE_CORRUPT',
      kind: 'state-damaged',
      subject: divergence.node,
      message: describeDivergence(divergence),
    });
  // Only the leader reports these, since all nodes have the same ones.
  if (replica?.role === 'leader')
    for (const message of replica.timerFailures)
      alarms.push({ code: 'MACHINE_FAILED', kind: 'machine-failed', message });
  for (const { node, behind } of replica?.stragglers ?? [])
    alarms.push({
      code: 'LEARNER_BEHIND',
      kind: 'node-behind',
      subject: node,
      message: `node ${node} is not catching up: it ${behind}`,
    });
  const refusal = replica?.snapshotRefusal;
  if (refusal !== undefined && refusal.count >= SNAPSHOT_REFUSALS_ALARM) {
    const message = `node ${replica?.id} has refused the leader's snapshot ${refusal.count} times: ${refusal.reason}`;
    alarms.push({ code: 'LEARNER_BEHIND', kind: 'node-behind', message });
  }
  return [...alarms, ...(replica?.failedMigrations ?? []).map(migrationAlarm)];
}

function migrationAlarm({ machine, version, key, message, isActive }: FailedMigration): Alarm {
  const state = isActive
    ? `the migration of ${machine} has stopped`
    : `version ${version} of ${machine} is not activated`;
  const fix = isActive ? 'deploy a higher version with a corrected migration' : 'deploy a corrected module';
  return {
    code: 'MACHINE_FAILED',
    kind: 'machine-failed',
    message:
      `${state}, because the record ${JSON.stringify(key.slice(0, KEY_SHOWN_MAX))} cannot be converted ` +
      `(${message}). Overwrite or delete that record, or ${fix}`,
  };
}

/** Returns the alarms for a store that is full or nearly full; none while it has enough capacity. */
function capacityAlarms(status: ReplicaStatus): readonly Alarm[] {
  const { stateShare, budgetShares, queuesOverBudget, idempotencyShare, stateLimit } = status;
  const messagesShare = budgetShares.get(QUEUES) ?? 0;
  const { bytes, cause, member } = stateLimit;
  const ofBudgets = [
    ...(queuesOverBudget.length > 0 ? [subscriptionsAlarm(queuesOverBudget)] : []),
    ...(messagesShare > BUDGET_ALARM ? [messagesAlarm(messagesShare)] : []),
    ...(idempotencyShare > BUDGET_ALARM ? [idempotencyAlarm(idempotencyShare)] : []),
  ];
  const state = ALARMS.find(({ share }) => stateShare > share)?.state;
  if (state === undefined) return ofBudgets;
  const advice =
    member === undefined
      ? `Raise the limit on every node${cause === 'configuration' ? '' : ' with --limit stateBytesMax=N'}`
      : `Give node ${member} more memory, since its memory determines the limit`;
  const message =
    `the store is ${state}: its records use ${percent(stateShare)} % of stateBytesMax, which is ` +
    `${sizeText(bytes)}. At 100 %, new data is rejected. ${advice}. Or free what \`npx kvorum usage\` lists: ` +
    'shorten kept history with `npx kvorum history keep`, or delete records' +
    describeIdempotencyRecords(status.idempotencyRecords);
  return [{ code: 'NO_SPACE', kind: 'store-full', message }, ...ofBudgets];
}

function diskValueAlarms({ diskValues }: ReplicaStatus): readonly Alarm[] {
  if (diskValues === undefined) return [];
  const { bytes, bytesMax } = diskValues;
  const state = ALARMS.find(({ share }) => bytes > share * bytesMax)?.state;
  if (state === undefined) return [];
  const message =
    `the store is ${state}: its values on disk use ${percent(bytes / bytesMax)} % of diskValueBytesMax, which is ` +
    `${sizeText(bytesMax)}. Raise the limit on every node with --limit diskValueBytesMax=N, or delete documents`;
  return [{ code: 'NO_SPACE', kind: 'disk-values-full', message }];
}

function memoryAlarms({ id, missingMemoryBytes }: ReplicaStatus): readonly Alarm[] {
  if (missingMemoryBytes === 0) return [];
  const message =
    `the records exceed the memory of node ${id} by ${sizeText(missingMemoryBytes)}, so the system may kill it. ` +
    'Give it more memory, or delete records';
  return [{ code: 'NO_SPACE', kind: 'memory-exceeded', message }];
}

function messagesAlarm(messagesShare: number): Alarm {
  const message =
    `messages and job results use ${percent(messagesShare)} % of their budget, which is half of stateBytesMax less a ` +
    'reserve. At 100 %, only small queues accept messages. Let workers process them, or delete some: `npx kvorum queue list` shows where they are';
  return { code: 'NO_SPACE', kind: 'queues-full', message };
}

function subscriptionsAlarm(queues: readonly string[]): Alarm {
  const named = queues
    .slice(0, QUEUES_SHOWN_MAX)
    .map((queue) => JSON.stringify(queue.slice(0, KEY_SHOWN_MAX)));
  const more = queues.length > named.length ? ` and ${queues.length - named.length} more` : '';
  const subject = queues.length === 1 ? `queue ${named[0]} is` : `queues ${named.join(', ')}${more} are`;
  const message =
    `the subscribed ${subject} over budget. The jobs of orders are never refused, so they can fill the store. ` +
    'Start workers, raise the budget with `npx kvorum queue configure`, or run `npx kvorum shop unsubscribe`';
  return { code: 'NO_SPACE', kind: 'queues-full', message };
}

function idempotencyAlarm(share: number): Alarm {
  const message =
    `the HTTP API's idempotency records use ${percent(share)} % of their budget. At 100 %, requests with a new ` +
    `Idempotency-Key are refused. ${IDEMPOTENCY_ADVICE}`;
  return { code: 'NO_SPACE', kind: 'idempotency-full', message };
}

function percent(share: number): string {
  return (100 * share).toFixed(1);
}

/** Thresholds for log warnings, as fractions of `stateBytesMax`. */
const WARNINGS = [
  { share: 1, event: 'store full' },
  { share: 0.9, event: 'store nearly full' },
  { share: 0.8, event: 'store getting full' },
] as const;
/**
 * Fraction of `stateBytesMax` below which the usage warning is cleared. The gap to the lowest threshold prevents flapping.
 */
const WARNING_CLEARED_SHARE = 0.75;

/**
 * Monitors a replica on every tick. Logs changes of role or leader, the repair of the log, refused snapshots, and a store
 * that is filling up. Also detects that there has been no leader for a long time.
 */
export class StatusMonitor {
  readonly #log: EventLog;
  readonly #leaderlessTicksMax: number;
  #role: ReplicaStatus['role'] | undefined;
  #leader: NodeId | undefined;
  #leaderlessTicks = 0;
  #damagedTo: Index | undefined;
  /** Number of refusals of a snapshot at the last log line. */
  #loggedRefusals = 0;
  /** Threshold of the last warning, as a fraction of `stateBytesMax`; 0 if there is no warning. */
  #warnedShare = 0;

  constructor(log: EventLog, leaderlessTicksMax: number) {
    this.#log = log;
    this.#leaderlessTicksMax = leaderlessTicksMax;
  }

  tick(status: RaftStatus, stateShare: number, refusal?: SnapshotRefusal): void {
    this.#logCapacity(stateShare);
    this.#logRefusal(refusal);
    const { role, leader, term, lastIndex, commitIndex } = status;
    if (role !== this.#role || leader !== this.#leader) {
      this.#log.info('role', { role, term, leader, lastIndex, commitIndex, cause: status.roleCause });
      this.#role = role;
      this.#leader = leader;
    }
    if (this.#damagedTo !== undefined && status.damagedTo === undefined) {
      this.#log.info('log repaired', { lastIndex });
    }
    this.#damagedTo = status.damagedTo;
    this.#leaderlessTicks = leader === undefined ? this.#leaderlessTicks + 1 : 0;
  }

  /** Logs the first refusal, and then whenever the number has doubled, since a leader retries at once. */
  #logRefusal(refusal: SnapshotRefusal | undefined): void {
    if (refusal !== undefined && refusal.count < 2 * this.#loggedRefusals) return;
    this.#loggedRefusals = refusal?.count ?? 0;
    if (refusal !== undefined) this.#log.warn('snapshot refused', { ...refusal });
  }

  #logCapacity(stateShare: number): void {
    if (stateShare < WARNING_CLEARED_SHARE && this.#warnedShare > 0) {
      this.#warnedShare = 0;
      this.#log.info('store has room again', { percent: percent(stateShare) });
    }
    const warning = WARNINGS.find(({ share }) => stateShare > share);
    if (warning === undefined || warning.share <= this.#warnedShare) return;
    this.#warnedShare = warning.share;
    this.#log.warn(warning.event, { percent: percent(stateShare) });
  }

  /** True after more than `leaderlessTicksMax` ticks without a leader. Clients are then sent to another node. */
  get leaderless(): boolean {
    return this.#leaderlessTicks > this.#leaderlessTicksMax;
  }
}
