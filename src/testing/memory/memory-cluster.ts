import type { Renewal } from '../../client/cluster-channel.ts';
import type { AnyMachine } from '../../core/machine/framework/machine.ts';
import { readRootState } from '../../core/machine/framework/root-records.ts';
import type { Root } from '../../core/machine/root/root.ts';
import {
  describeOverrun,
  StateInterruptedError,
  TimeLimit,
} from '../../core/machine/root/time-limit/time-limit.ts';
import { createTimedRoot } from '../../core/machine/root/time-limit/timed-root.ts';
import { MACHINES } from '../../core/machine/root/versions/machines-requests.ts';
import { bootstrapConfiguration } from '../../core/raft/configuration.ts';
import type { Position } from '../../core/raft/entry.ts';
import { RAFT_LIMITS } from '../../core/raft/raft-config.ts';
import { RecordTree } from '../../core/records/record-tree.ts';
import type { Stall } from '../../core/replica/apply/overruns/timed-apply.ts';
import { Replica } from '../../core/replica/replica.ts';
import { REPLICA_LIMITS, type ReplicaConfig } from '../../core/replica/shared/config.ts';
import type { CallerId, Input } from '../../core/replica/shared/input.ts';
import type { Output, ReplicaReply, WatchOutput } from '../../core/replica/shared/output.ts';
import { decodeReason } from '../../lib/base/error-reason.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { SeededRandom } from '../../lib/base/seeded-random.ts';
import { PROTOCOL_VERSION } from '../../lib/base/version.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import { sha256Digest } from '../../lib/codec/sha256-digest.ts';
import { VmWatchdog } from '../../lib/process/vm-watchdog.ts';
import { interceptSources } from '../../lib/process/watch-sources.ts';
import { builtInMachines } from '../../node/built-in-machines.ts';
import { checkDeterminism } from './check-determinism.ts';
import { MemoryClock, type MemoryTime } from './memory-clock.ts';
import { MemoryMonitor } from './memory-monitor.ts';
import { hasExpired, renewUntil } from './memory-renewals.ts';

export interface MemoryClusterOptions {
  readonly machines?: readonly AnyMachine[];
  readonly time: MemoryTime;
  readonly machineTimeMs?: number | undefined;
  readonly checksDeterminism?: boolean | undefined;
}

/** A client, as its in-memory cluster sees it. */
export interface MemoryConnection {
  /** What `advance` keeps alive for this client. */
  readonly renewals: Iterable<Renewal>;
  /** Gets the output of all watches, and picks its own. */
  onWatch(output: WatchOutput): void;
  /** Called when the node has restarted, which ends all subscriptions. */
  onRestart(): void;
  crash(): void;
}

/** A reply, with the exception of a custom state machine that caused it. */
export type MemoryReply = ReplicaReply & { readonly cause?: unknown };

/** Address under which the cluster lists its only member. Nothing listens there. */
export const MEMORY_ADDRESS = 'memory:1';

const TICK_MS = 20;
const ELECTION_TICKS = 3;
/**
 * Number of ticks run at startup: enough for the node to become leader, raise the cluster version and enable the
 * custom state machines.
 */
const START_TICKS = 20;
const CONFIG: ReplicaConfig = {
  ...REPLICA_LIMITS,
  protocol: PROTOCOL_VERSION,
  // Disables the dry runs, so that a test's spy sees each command once. An endless command is then skipped in the log.
  machineDryRunsPerSecond: 0,
  raft: {
    ...RAFT_LIMITS,
    id: 1,
    electionTicksMin: ELECTION_TICKS,
    electionTicksMax: 2 * ELECTION_TICKS,
    heartbeatTicks: 1,
    tickMs: TICK_MS,
    clockDriftMax: 0,
    holdsCommitNotice: true,
    diskStallTicks: 0,
  },
};
const PACKING = { codec: msgpackCodec, openRecordsMax: CONFIG.stateOpenRecordsMax };

/** A single-node cluster without network or disk. It runs the same replica as a real node; writes complete immediately. */
export class MemoryCluster {
  #root: Root;
  #replica: Replica;
  readonly #machineTimeMs: number;
  readonly #checksDeterminism: boolean;
  readonly #callers = new Map<CallerId, (reply: ReplicaReply) => void>();
  readonly #timer: NodeJS.Timeout | undefined;
  readonly time: MemoryTime;
  readonly clock: MemoryClock;
  readonly monitor: MemoryMonitor = new MemoryMonitor();
  /** The open clients. */
  readonly clients: Set<MemoryConnection> = new Set();
  /** Number of requests and watches that the clients have started. It also numbers the watches. */
  requests = 0;
  #inputs: Input[] = [];
  #isTurning = false;
  #lastCaller: CallerId = 0;
  /** An overrun in a log entry, such as one of `expire`, that no caller has seen yet. */
  #overrun: StoreError | undefined;
  /** Set once the time limit has interrupted the store's own code. There is no disk from which to rebuild the state. */
  #lost: StoreError | undefined;
  #skipped: Stall | undefined;

  constructor({
    machines = [],
    time,
    machineTimeMs = REPLICA_LIMITS.machineTimeMs,
    checksDeterminism = true,
  }: MemoryClusterOptions) {
    this.time = time;
    this.#checksDeterminism = checksDeterminism;
    this.#machineTimeMs = machineTimeMs;
    this.#root = this.#rootOf(machines);
    this.clock = new MemoryClock(time);
    this.#replica = replicaFor(this.#root, RecordTree.untracked(PACKING), { index: 0, term: 0 });
    this.#startUp({ isFirst: true });
    if (time === 'real') this.#timer = setInterval(() => this.#tick(), TICK_MS).unref();
  }

  get root(): Root {
    return this.#root;
  }

  /**
   * Restarts the node with other custom state machines. Its watches end.
   *
   * @throws StoreError VERSION_UNSUPPORTED if a module is too old for the records; the node then keeps running
   */
  restart(machines: readonly AnyMachine[]): void {
    const root = this.#rootOf(machines);
    // A command without a session has no effect, but carries the log time over to the next start.
    this.submit({
      kind: 'command',
      caller: 0,
      command: { machine: MACHINES, session: undefined, body: {} },
      by: 'internal',
    });
    const tree = new RecordTree(this.#replica.records.range('', undefined), PACKING);
    const replica = replicaFor(root, tree, this.#replica.applied);
    const { outdatedModule } = replica.status();
    if (outdatedModule !== undefined) throw new StoreError('VERSION_UNSUPPORTED', outdatedModule);
    this.#root = root;
    this.#replica = replica;
    this.#startUp({ isFirst: false });
    for (const client of this.clients) client.onRestart();
  }

  /**
   * Runs the node until all versions are active and their migrations have finished.
   *
   * @throws StoreError MACHINE_FAILED if a migration fails, NO_SPACE if the store is too full for it
   */
  finishMigrations(): void {
    for (;;) {
      const { machines, failedMigrations, stateShare } = this.status;
      const [failed] = failedMigrations;
      if (failed !== undefined) {
        const message = `the migration to version ${failed.version} fails for ${JSON.stringify(failed.key)}: ${failed.message}`;
        throw new StoreError('MACHINE_FAILED', message, { cause: this.monitor.takeThrown() });
      }
      if (machines.every((each) => each.isRolledOut && each.recordsToMigrate === 0)) return;
      this.#throwOverrun();
      if (stateShare > 1) throw new StoreError('NO_SPACE', 'the store is too full for the migration');
      this.#tick();
    }
  }

  #rootOf(machines: readonly AnyMachine[]): Root {
    if (machines.length > 0) interceptSources();
    const createLimit = (): TimeLimit => new TimeLimit(this.#machineTimeMs, new VmWatchdog());
    const custom = this.#checksDeterminism
      ? machines.map((each) => checkDeterminism(each, this.monitor))
      : machines;
    return createTimedRoot([...builtInMachines(), ...custom], createLimit, this.monitor);
  }

  /** After a restart, the clock stands still, so that nothing expires earlier than without the restart. */
  #startUp({ isFirst }: { readonly isFirst: boolean }): void {
    for (let tick = 0; tick < START_TICKS; tick++) {
      if (isFirst) this.clock.start(TICK_MS);
      this.#tick();
    }
  }

  get status(): ReturnType<Replica['status']> {
    return this.#replica.status();
  }

  /** Submits an input to the node, and resolves with the node's single reply. */
  request(make: (caller: CallerId) => Input): Promise<MemoryReply> {
    return new Promise((resolve) => {
      this.#throwOverrun();
      this.requests++;
      const caller = ++this.#lastCaller;
      this.#callers.set(caller, (reply) => {
        const isFailure = reply.kind === 'error' && reply.code === 'MACHINE_FAILED';
        resolve(isFailure ? { ...reply, cause: this.monitor.takeThrown() } : reply);
      });
      this.submit(make(caller));
      if (this.#lost !== undefined) throw this.#lost;
    });
  }

  /** Submits an input, and calls `Replica.turn` until no work is left. */
  submit(input: Input): void {
    this.#inputs.push(input);
    if (this.#isTurning || this.#lost !== undefined) return;
    this.#isTurning = true;
    try {
      do this.#handleOutput(this.#replica.turn(this.#inputs.splice(0), this.clock.now()));
      while (this.#inputs.length > 0 || this.#replica.hasMore);
    } catch (error) {
      if (!(error instanceof StateInterruptedError)) throw error;
      const advice = 'The process was probably paused, for example in a debugger: raise `machineTimeMs`.';
      this.#lost = new StoreError('MACHINE_FAILED', error.message, { advice });
    } finally {
      this.#isTurning = false;
    }
  }

  /** Whether time alone can still change anything. */
  get hasDeadline(): boolean {
    return this.root.nextDeadlineMs(this.#replica.records) !== undefined;
  }

  /** Advances time to the next deadline, but by at most `maxMs`. Returns the elapsed time. */
  advanceToNext(maxMs: number): number {
    const { records } = this.#replica;
    const dueMs = this.root.nextDeadlineMs(records) ?? Infinity;
    const ms = Math.min(maxMs, Math.max(1, dueMs - readRootState(records).timeMs));
    this.advance(ms);
    return ms;
  }

  /** Advances time. Deadlines in that interval fire in order, each at its scheduled time. */
  advance(ms: number): void {
    const { records } = this.#replica;
    this.#tick();
    const endMs = readRootState(records).timeMs + ms;
    for (const client of this.clients)
      for (const renewal of client.renewals) renewUntil(records, renewal, endMs);
    for (let leftMs = ms; leftMs > 0;) {
      const dueMs = Math.min(this.root.nextDeadlineMs(records) ?? endMs, endMs);
      const stepMs = Math.min(leftMs, Math.max(1, dueMs - (endMs - leftMs)));
      this.clock.advance(stepMs);
      this.#tick();
      leftMs -= stepMs;
    }
    this.#throwOverrun();
  }

  /** Whether a lease or a registration has outlasted its TTL. */
  hasExpired(renewal: Renewal): boolean {
    return hasExpired(this.#replica.records, renewal);
  }

  stop(): void {
    for (const client of this.clients) client.crash();
    clearInterval(this.#timer);
    for (const onReply of this.#callers.values())
      onReply({
        kind: 'error',
        caller: 0,
        code: 'CLOSED',
        message: 'the store is closed',
        leader: undefined,
      });
    this.#callers.clear();
  }

  #throwOverrun(): void {
    const error = this.#lost ?? this.#overrun;
    this.#overrun = undefined;
    if (error !== undefined) throw error;
  }

  /** Does what an operator would do about an entry that exceeds the time limit, and reports it to the next caller. */
  #skipStalled(): void {
    const { stall } = this.#replica;
    if (stall === undefined || stall === this.#skipped) return;
    this.#skipped = stall;
    this.#inputs.push({ kind: 'skip', caller: ++this.#lastCaller, index: stall.index, force: false });
    if (stall.overrun.what !== 'command')
      this.#overrun = new StoreError('MACHINE_FAILED', describeOverrun(stall.overrun));
  }

  #tick(): void {
    this.submit({ kind: 'tick' });
    this.clock.ring();
  }

  #handleOutput({ write, state, syncState, purge, replies, watches }: Output): void {
    state?.changes.close();
    this.#skipStalled();
    if (write !== undefined) this.#inputs.push({ kind: 'written', write: write.id });
    if (syncState) this.#inputs.push({ kind: 'state-synced', index: this.#replica.applied.index });
    if (purge?.kind === 'state') purge.records.close();
    if (purge !== undefined) this.#inputs.push({ kind: 'purged', isDone: true, compactTo: 0 });
    for (const output of watches) for (const client of this.clients) client.onWatch(output);
    for (const reply of replies) {
      const skipped = reply.kind === 'error' && decodeReason(reply) === 'skipped' ? this.#skipped : undefined;
      const described = skipped && { message: describeOverrun(skipped.overrun) };
      this.#callers.get(reply.caller)?.({ ...reply, ...described });
      this.#callers.delete(reply.caller);
    }
  }
}

/** Returns a replica whose log ends at `applied`, with the records as of that entry. */
function replicaFor(root: Root, tree: RecordTree, applied: Position): Replica {
  return new Replica({
    config: { ...CONFIG, trustsWallClock: true },
    root,
    codec: msgpackCodec,
    digest: sha256Digest,
    random: new SeededRandom(applied.index + 1),
    restored: {
      hardState: { term: applied.term, vote: undefined },
      base: applied,
      entries: [],
      tree,
      applied,
      configuration: bootstrapConfiguration([{ id: 1, address: MEMORY_ADDRESS, incarnation: 'memory' }]),
    },
  });
}

/** Returns a copy made by encoding and decoding, as if the value had been sent over the network. */
export function copyViaCodec<T>(value: T): T {
  return msgpackCodec.decode(msgpackCodec.encode(value)) as T;
}

/** @throws StoreError if the reply is an error */
export function resultOf(reply: MemoryReply): ReplicaReply & { readonly kind: 'result' } {
  if (reply.kind === 'result') return copyViaCodec(reply);
  throw new StoreError(reply.code, reply.message, { outcome: 'not-applied', cause: reply.cause });
}
