import { decodeInternal } from '../../core/machine/framework/internal-command.ts';
import { MVCC_BYTES_MAX } from '../../core/machine/framework/limits.ts';
import type { AnyMachine } from '../../core/machine/framework/machine.ts';
import type { RootState } from '../../core/machine/framework/root-records.ts';
import { isBuiltIn } from '../../core/machine/root/built-in-requests.ts';
import { createRoot, type Root } from '../../core/machine/root/root.ts';
import { createTimedRoot } from '../../core/machine/root/time-limit/timed-root.ts';
import { TXN, type BatchTxnDone, type TxnResult } from '../../core/machine/root/txn/txn-requests.ts';
import { DEFAULT_HISTORY_LIMITS } from '../../core/machine/store/history/history.ts';
import { MVCC } from '../../core/machine/store/history/mvcc-requests.ts';
import { errorMessage } from '../../lib/base/errors.ts';
import type { Revision } from '../../lib/base/flavor.ts';
import { readFields, type Rules } from '../../lib/base/read-fields.ts';
import { SeededRandom } from '../../lib/base/seeded-random.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import { builtInMachines } from '../../node/built-in-machines.ts';
import type { CallRecord, SimulatedCall } from './calls.ts';
import { checkHistoryReads } from './checkers/check-history-reads.ts';
import { checkExactlyOnce } from './checkers/exactly-once.ts';
import { checkLogOrder, type IndexedOperation } from './checkers/log-order.ts';
import { checkLogTime } from './checkers/log-time.ts';
import { checkRestoredLog } from './checkers/restored-log.ts';
import { checkRestoredState } from './checkers/restored-state.ts';
import { checkRolloutHistory } from './checkers/rollout-history.ts';
import { checkSessionsLive } from './checkers/sessions-live.ts';
import { checkShopRecords } from './checkers/shop-records.ts';
import { markShop } from './checkers/shop/mark-shop.ts';
import { checkWatch } from './checkers/watch-events.ts';
import { driveJobRunners } from './clients/drive-job-runners.ts';
import { driveGuardedWatches } from './clients/guarded-watch.ts';
import { driveHistoryReads } from './clients/history-reads.ts';
import { driveMirrors } from './clients/simulated-mirror.ts';
import { failoverSubject, loadSubject } from './election-runs.ts';
import { drawFault } from './faults/actions.ts';
import { EAGER_DETECTION, withDistance, withTraffic } from './faults/conditions.ts';
import { driveErasures, settleErasures } from './faults/erasures.ts';
import { settle } from './monitors/liveness.ts';
import { ProgressChecker } from './monitors/progress.ts';
import type { SimulatedNode } from './nodes/simulated-node.ts';
import { repeatUntilCalm } from './repeat-until-calm.ts';
import { Timeline } from './reports/timeline.ts';
import type { Subject } from './subject.ts';
import { drawSwarm, FAULT_KINDS, type FaultKind, type Swarm } from './swarm.ts';
import { Violation } from './violation.ts';
import { BankWorkload } from './workloads/bank-workload.ts';
import { bank, checkBankRecords } from './workloads/bank.ts';
import { withCollections } from './workloads/collection/drive-collections.ts';
import { withDefinedWorkflows } from './workloads/defined-workflow/defined-workflow-workload.ts';
import { KvWorkload } from './workloads/kv-workload.ts';
import { LeaderPreferenceWorkload } from './workloads/leader-preference-workload.ts';
import { LeaseWorkload } from './workloads/lease-workload.ts';
import { LockWorkload } from './workloads/lock-workload.ts';
import { PermissionsWorkload } from './workloads/permissions-workload.ts';
import { QueueWorkload } from './workloads/queue-workload.ts';
import { checkQuotas, QuotaWorkload } from './workloads/quota-workload.ts';
import { RegistryWorkload } from './workloads/registry-workload.ts';
import { ShopWorkload } from './workloads/shop-workload.ts';
import { SpareWorkload } from './workloads/spare-workload.ts';
import { TxnWorkload } from './workloads/txn-workload.ts';
import type { Workload } from './workloads/workload.ts';
import { World } from './world.ts';

/** Maximum age of a run's history, in ms of log time = this value × `historyRevisionsMax`. */
const AGE_MS_PER_REVISION = 50;

export interface RunOptions {
  readonly seed: number;
  /** Number of nodes. By default, it is drawn from the seed. */
  readonly nodes?: number;
  /** Virtual seconds with faults and clients, 60 by default. The fault-free recovery phase afterwards is not included. */
  readonly seconds?: number;
  /** Maximum number of turns (calls of `Replica.turn`), summed over all nodes. Faults and clients stop at this number. */
  readonly steps?: number;
  /** Kinds of faults that may occur. By default, all of them. */
  readonly faults?: readonly FaultKind[];
  readonly timeline?: boolean;
  /** Injects an unsurvivable fault: disks acknowledge writes too early. The run must fail, showing that the checks work. */
  readonly canary?: boolean;
}

export interface Failure {
  readonly property: string;
  readonly detail: string;
  readonly stack: string | undefined;
  /** Virtual time of the failure. */
  readonly atMs: number;
}

export interface RunResult {
  readonly seed: number;
  readonly nodes: number;
  readonly failure: Failure | undefined;
  /** Hash of everything that happened in the run. Identical runs have the same hash. */
  readonly trace: string;
  readonly simulatedMs: number;
  readonly events: number;
  readonly turns: number;
  readonly operations: number;
  /** Number of times that each named situation occurred. */
  readonly marks: Readonly<Record<string, number>>;
  readonly timeline: Timeline | undefined;
}

const SECONDS = 60;
const COMPARE_EVERY_MS = 5000;

/** Workloads for individual features. Each run uses about half of them. */
const FEATURES: readonly (() => Workload)[] = [
  () => new TxnWorkload(),
  () => new LeaseWorkload(),
  () => new LockWorkload(),
  () => new QueueWorkload(),
  () => new QuotaWorkload(),
];

const RBAC_SHARE = 0.3;
const SPARES_SHARE = 0.3;
const PREFERRED_LEADERS_SHARE = 0.15;
const ERASURES_SHARE = 0.2;
const COLLECTIONS_SHARE = 0.15;
const WORKFLOWS_SHARE = 0.25;
const ELECTION_RUNS_SHARE = 0.08;

/** Every so many seeds, the revision and the log time start just below 2^32, and cross it within seconds. */
export const AGED_SEED_INTERVAL = 37;
const AGED_STATE: RootState = {
  index: 0,
  timeMs: 2 ** 32 - 2_000,
  revision: 2 ** 32 - 20,
  compactedRevision: 2 ** 32 - 20,
  historyBytes: 0,
};

function names(machines: readonly AnyMachine[]): readonly string[] {
  return machines.map(({ name }) => name);
}

/**
 * Returns the default system under test: Kvorum's built-in state machines, a state machine that fails on purpose,
 * and workloads for all of them.
 *
 * @param seed - selects the features, independently of all other random choices
 */
export function builtInSubject(swarm: Swarm, seed = 0): Subject {
  const { keys, readShare, valueBytesMax } = swarm.clients;
  const features = new SeededRandom(seed);
  const machines = [...builtInMachines(), bank];
  const subject: Subject = {
    machines,
    workloads: [
      new KvWorkload({ keys, readShare, valueBytesMax }),
      new RegistryWorkload(),
      new ShopWorkload(),
      new BankWorkload(),
      ...FEATURES.filter(() => features.chance(0.5)).map((create) => create()),
      ...(features.chance(RBAC_SHARE)
        ? [new PermissionsWorkload(swarm.clients.clients, names(machines))]
        : []),
      ...(features.chance(SPARES_SHARE) ? [new SpareWorkload()] : []),
      ...(features.chance(PREFERRED_LEADERS_SHARE) ? [new LeaderPreferenceWorkload()] : []),
    ],
    invariants: [
      { name: 'shop books', isForEveryNode: true, check: checkShopRecords },
      { name: 'money is kept', isForEveryNode: true, check: checkBankRecords },
      { name: 'quotas', isForEveryNode: true, check: checkQuotas },
    ],
    erases: features.chance(ERASURES_SHARE),
    ...(seed > 0 && seed % AGED_SEED_INTERVAL === 0 && { startState: AGED_STATE }),
  };
  const extended = features.chance(COLLECTIONS_SHARE) ? withCollections(subject) : subject;
  return features.chance(WORKFLOWS_SHARE) ? withDefinedWorkflows(extended) : extended;
}

export const RUN_OPTIONS: Rules<RunOptions> = {
  seed: 'number',
  nodes: 'number',
  seconds: 'number',
  steps: 'number',
  faults: true,
  timeline: 'boolean',
  canary: 'boolean',
};

/** Runs one seed deterministically: a phase with faults and clients, a fault-free recovery phase, then final checks. */
export function runSeed(
  options: RunOptions,
  subjectOf: (swarm: Swarm, seed: number) => Subject = builtInSubject,
): RunResult {
  options = readFields(options, { call: 'runSeed()', known: RUN_OPTIONS });
  const random = new SeededRandom(options.seed);
  const conditions = new SeededRandom(options.seed + 2 ** 41);
  const isBuiltInRun = subjectOf === builtInSubject;
  const { nodes, faults = FAULT_KINDS, canary = false } = options;
  const placed = withDistance(drawSwarm(random, { nodes, faults }), conditions);
  const drawn = isBuiltInRun ? { ...withTraffic(placed, conditions), slowNodes: EAGER_DETECTION } : placed;
  // With `canary`, the disk acknowledges writes before they are durable. Nodes must process inputs without delay
  // (`turnDelayUs: 0`), or a fast disk would finish each write before the node acts on the acknowledgement.
  const swarm = canary ? { ...drawn, turnDelayUs: 0, disk: { ...drawn.disk, lies: true } } : drawn;
  const isElectionRun =
    isBuiltInRun && options.faults === undefined && !canary && conditions.chance(ELECTION_RUNS_SHARE);
  const subject = isElectionRun
    ? conditions.pick([loadSubject, failoverSubject])(conditions)
    : subjectOf(swarm, options.seed);
  return execute(options, subject.adapt?.(swarm) ?? swarm, subject, (world) => {
    driveFaults(world, random.fork());
    driveClients(world, subject, random.fork());
    driveOverload(world, subject.workloads, random.fork());
    const pastRandom = random.fork();
    if (subject.machines.some(({ name }) => name === MVCC)) driveHistoryReads(world, pastRandom);
    driveMirrors(world, random.fork());
    const guarded = random.fork();
    if (subject.workloads.some((workload) => workload instanceof PermissionsWorkload))
      driveGuardedWatches(world, guarded);
    const programs = random.fork();
    if (subject.workloads.some((workload) => workload instanceof QueueWorkload))
      driveJobRunners(world, programs);
    subject.drive?.(world, random.fork());
    const erasures = random.fork();
    if (subject.erases === true) driveErasures(world, erasures);
    const { steps = Number.POSITIVE_INFINITY, seconds = SECONDS } = options;
    world.runUntil(() => world.trace.turns >= steps, seconds * 1000);
  });
}

/** Builds a simulated cluster that runs the state machines of the system under test. */
export function buildWorld(seed: number, swarm: Swarm, subject: Subject): World {
  const { machines, upgradeFrom, startState } = subject;
  const { historyRevisionsMax: revisionsMax } = swarm.limits;
  const past = { ageMs: revisionsMax * AGE_MS_PER_REVISION, bytesMax: MVCC_BYTES_MAX };
  const history = { ...DEFAULT_HISTORY_LIMITS, revisionsMax, past };
  const builtIn = machines.filter(({ name }) => isBuiltIn(name));
  const old = upgradeFrom?.filter(({ name }) => !isBuiltIn(name));
  const machinesOf = new Map<Root, readonly AnyMachine[]>();
  const rootOf = (own: readonly AnyMachine[]): Root => {
    const root = createRoot(own, history);
    machinesOf.set(root, own);
    return root;
  };
  return new World({
    seed,
    swarm,
    root: rootOf(machines),
    bareRoot: rootOf(builtIn),
    oldRoot: old && rootOf([...builtIn, ...old]),
    codec: msgpackCodec,
    startState,
    timed: (root, limit) => createTimedRoot(machinesOf.get(root) ?? [], () => limit, undefined, history),
  });
}

/** Starts the checks that run continuously during a run. */
export function startChecks(world: World, subject: Subject): void {
  driveChecks(world, subject);
  new ProgressChecker(world).start();
}

/** Builds a simulated cluster, lets `drive` apply calls and faults to it, and checks the result. */
export function execute(
  options: RunOptions,
  swarm: Swarm,
  subject: Subject,
  drive: (world: World) => void,
): RunResult {
  const world = buildWorld(options.seed, swarm, subject);
  const timeline = options.timeline === true ? new Timeline(world) : undefined;
  let failure: Failure | undefined;
  try {
    world.start();
    startChecks(world, subject);
    drive(world);
    finish(world, subject);
  } catch (error) {
    failure = failureOf(error, world.events.nowUs / 1000);
  }
  return {
    seed: options.seed,
    nodes: swarm.nodes,
    failure,
    trace: world.trace.hash,
    simulatedMs: world.events.nowUs / 1000,
    events: world.events.scheduled,
    turns: world.trace.turns,
    operations: world.calls.length,
    marks: world.coverage.all(),
    timeline,
  };
}

/** Returns the command that reproduces the run. */
export function replayCommand(options: RunOptions): string {
  return `npm run sim -- ${replayFlags(options)}`;
}

/** Returns the flags of `kvorum sim` that reproduce the run. */
export function replayFlags({ seed, nodes, seconds, steps, faults }: RunOptions): string {
  const flags = ['--seed', String(seed)];
  if (nodes !== undefined) flags.push('--nodes', String(nodes));
  if (seconds !== undefined) flags.push('--seconds', String(seconds));
  if (steps !== undefined) flags.push('--steps', String(steps));
  if (faults !== undefined) flags.push('--faults', faults.length === 0 ? 'none' : faults.join(','));
  return flags.join(' ');
}

/** Stops the faults, and checks that the cluster recovers, converges, and has upheld every guarantee. */
export function finish(world: World, subject: Subject): void {
  const revision = settle(world);
  settleErasures(world);
  checkInvariants(world, world.nodes, subject);
  checkHistory(world, subject, revision);
}

function driveFaults(world: World, random: SeededRandom): void {
  const { everyMs } = world.swarm.faults;
  const next = (): void => {
    world.events.after(random.integer(1, 2 * everyMs) * 1000, () => {
      if (world.calmed) return;
      const fault = drawFault(random, world.swarm);
      if (fault === undefined) return;
      world.perform(fault);
      next();
    });
  };
  next();
}

function driveClients(world: World, { workloads }: Subject, random: SeededRandom): void {
  if (workloads.length === 0) return;
  const drawDelayUs = (): number => random.integer(0, 2 * (1e6 / world.swarm.clients.operationsPerSecond));
  repeatUntilCalm(world, drawDelayUs, () => {
    const client = random.pick(world.clients);
    if (!client.overloaded) random.pick(workloads).next(random, (call, done) => client.submit(call, done));
  });
}

function driveChecks(world: World, subject: Subject): void {
  const compare = (): void => checkInvariants(world, world.safety.compareReplicas(), subject);
  repeatUntilCalm(world, () => COMPARE_EVERY_MS * 1000, compare);
}

function checkInvariants(world: World, nodes: readonly SimulatedNode[], { invariants }: Subject): void {
  if (invariants.length === 0) return;
  for (const { id, replica } of nodes) {
    if (replica === undefined) continue;
    const isLatest = replica.status().appliedIndex >= world.safety.reference.index;
    for (const { name, check, isForEveryNode = false } of invariants) {
      if (!isLatest && !isForEveryNode) continue;
      try {
        check(replica.records);
      } catch (error) {
        throw new Violation(name, `on node ${id}: ${errorMessage(error)}`);
      }
    }
  }
}

function checkHistory(world: World, { workloads, startState }: Subject, revision: Revision): void {
  const { calls, watchers } = world;
  const { reference } = world.safety;
  markHistory(world);
  checkOrder(calls);
  checkExactlyOnce(calls, reference);
  checkLogTime(calls, reference, startState?.timeMs);
  checkSessionsLive(reference);
  checkRolloutHistory(reference);
  checkRestoredState(reference.tree);
  checkRestoredLog(world.root, new SeededRandom(reference.index), reference);
  for (const watcher of watchers) {
    for (const record of watcher.records(revision)) checkWatch(record, reference.events);
  }
  checkHistoryReads(calls, reference.events);
  for (const reader of world.readers) reader.check?.(reference.events);
  for (const workload of workloads) workload.check?.({ calls, reference });
}

/** Checks that calls took effect in an order consistent with real time. Returns how many calls that applies to. */
export function checkOrder(calls: readonly CallRecord[]): number {
  const indexed: IndexedOperation[] = [];
  for (const { call, answer, client, callUs, returnUs } of calls) {
    if (answer.kind !== 'ok' || (call.kind === 'query' && !isUpToDate(call, answer.staleMs))) continue;
    const kind = call.kind === 'command' ? 'write' : 'read';
    indexed.push({ client, callUs, returnUs, index: answer.index, kind });
  }
  checkLogOrder(indexed);
  return indexed.length;
}

/** Updates the coverage counters for the situations that appear in the committed log. */
function markHistory({ coverage, safety: { reference } }: World): void {
  markShop(coverage, reference.events);
  if (reference.retries > 0) coverage.count('retry answered from the session', reference.retries);
  if (reference.compactedRevision > 0) coverage.count('history compacted', reference.compactedRevision);
  for (const { machine, kind, value } of reference.events) {
    if (machine === 'registry' && kind === 'critical') coverage.count('registration expired');
    if (machine === 'kv' && 'expired' in (value as object)) coverage.count('key ended by itself');
  }
  for (const { logged, outcome, effective } of reference.entries.values()) {
    if (logged.machine === TXN && effective && outcome.kind === 'applied') {
      const { kind } = outcome.result as TxnResult | BatchTxnDone;
      coverage.count(kind === 'refused' ? 'transaction undone' : 'transaction done');
      if (kind === 'puts') coverage.count('atomic batch done');
    }
    if (outcome.kind === 'refused' && outcome.code === 'DENIED') coverage.count('command denied in the log');
    const internal = decodeInternal(logged);
    if (internal?.kind === 'chunk' && internal.chunk.length > 0)
      coverage.count('chunk of a transaction staged');
    if (internal?.kind !== 'reclaim-space') continue;
    const { length } = internal.endSessions;
    coverage.count(length === 0 ? 'history made room' : 'session made room', Math.max(1, length));
  }
}

/**
 * Whether a read must reflect all earlier writes. Stale reads are exempt, and so are lease reads while clock drift
 * exceeds its limit (see `ReadGuarantees`).
 */
function isUpToDate(
  { consistency }: SimulatedCall & { readonly kind: 'query' },
  staleMs: number | undefined,
): boolean {
  return consistency !== 'stale' && staleMs === 0;
}

export function failureOf(error: unknown, atMs: number): Failure {
  if (!(error instanceof Error)) return { property: 'error', detail: String(error), stack: undefined, atMs };
  const property = error instanceof Violation ? error.property : error.name;
  return { property, detail: error.message, stack: error.stack, atMs };
}

/**
 * Overloads the cluster for a while: clients send far more calls than the nodes accept, so the nodes' queues fill up
 * and calls are rejected. The number of calls is limited to keep the run short.
 */
export function driveOverload(world: World, workloads: readonly Workload[], random: SeededRandom): void {
  const { surplus } = world.swarm.clients;
  if (surplus === undefined || workloads.length === 0) return;
  const { afterMs, bursts, everyMs, burstCalls } = surplus;
  const burst = (left: number): void => {
    if (left === 0 || world.calmed) return;
    for (let calls = 0; calls < burstCalls; calls++) {
      const client = random.pick(world.clients);
      random.pick(workloads).next(random, (call, done) => client.demand(call, done));
    }
    world.events.after(everyMs * 1000, () => burst(left - 1));
  };
  world.events.after(afterMs * 1000, () => burst(bursts));
}
