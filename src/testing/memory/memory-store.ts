import { Client } from '../../client/client.ts';
import type { AnyMachine } from '../../core/machine/framework/machine.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { checkArguments, readOptions } from '../../lib/base/read-options.ts';
import { requireArgument, wrongArgument } from '../../lib/base/require-argument.ts';
import { pause } from '../../lib/process/node-globals.ts';
import { MemoryChannel } from './memory-channel.ts';
import type { MemoryTime } from './memory-clock.ts';
import type { MemoryCluster } from './memory-cluster.ts';

export interface MemoryStoreOptions {
  /** Your custom state machines. */
  readonly machines?: readonly AnyMachine[];
  /** With `virtual`, only `advance` moves time. By default, the store uses real time. */
  readonly time?: MemoryTime;
  /** Time limit in ms for one call of a custom state machine, as on a node. Raise it to step through one in a debugger. */
  readonly machineTimeMs?: number;
  /**
   * Whether each `apply` and `expire` of a custom state machine is called twice, to detect state outside its records: true
   * by default. Turn it off if a test counts the calls.
   */
  readonly checkDeterminism?: boolean;
}

/** A further client of an in-memory store, which stands for one process. */
export interface MemoryClient extends Client {
  /**
   * Ends the client without a word to the cluster, like SIGKILL. Its leases, locks, registrations and running jobs stay
   * until they expire. Its signals abort, its workers stop, and its calls fail with CLOSED.
   */
  crash(): void;
  /** Freezes the client, like SIGSTOP: it renews nothing, gets no events, and its calls wait. Your own timers still run. */
  pause(): void;
  /** Ends a pause. The client notices what has expired, and its waiting calls continue. */
  resume(): void;
}

/** A client of a cluster in this process. */
export interface MemoryStore extends Client {
  /**
   * Advances the cluster's time. Keys, leases, user sessions and reservations each expire at their scheduled time.
   * The running clients of `connect` keep their leases, locks and registrations, but the store's own client does not.
   */
  advance(ms: number): void;
  /** Returns a further client, which a test can crash, pause and resume. It ends with the store. */
  connect(): MemoryClient;
  /** Waits until the watches and mirrors of all running clients have caught up, and the clients have reacted. */
  settled(): Promise<void>;
  /** Current time on the cluster's clock, which `advance` moves. */
  now(): Date;
  /**
   * Waits until no jobs or messages are left, apart from dead-lettered ones. Skips time forward whenever they are only
   * waiting for a delay, such as a retry backoff.
   *
   * @throws StoreError TIMEOUT if no worker processes them, or a run waits for a signal without a timeout
   */
  runAllJobs(): Promise<void>;
  /**
   * Waits until the workers have run all jobs that are due, without advancing time. Jobs that are delayed, rate-limited or
   * without a worker stay in their queues.
   */
  runDueJobs(): Promise<void>;
  /**
   * Replaces the custom state machines, as a rolling restart with new modules does. Resolves once their versions are
   * active and all records are migrated.
   *
   * @throws StoreError MACHINE_FAILED if a migration fails for a record, VERSION_UNSUPPORTED if a module is too old
   */
  upgrade(machines: readonly AnyMachine[]): Promise<void>;
}

/** Real time in ms for which workers are allowed to run before the cluster's time is advanced. */
const SETTLE_MS = 2;
/** Number of such pauses without any activity after which the workers count as idle. */
const QUIET_ROUNDS = 3;
/** Number of such pauses after which `settled` returns although a client never stops sending requests. */
const SETTLE_ROUNDS_MAX = 100;
/** If the queues make no progress for this many ms of cluster time, `runAllJobs` assumes that no worker is running. */
const IDLE_MS_MAX = 86_400_000;

/**
 * Starts a cluster inside this process, without network or disk, and returns a client for it. The cluster is ready
 * immediately, and is discarded when the client is closed or the process exits. Waiting on this store keeps the process
 * alive, unless time is virtual.
 *
 * ```ts
 * await using store = memoryStore({ time: 'virtual' });
 * await store.kv.put('session', 'ada', { ttlMs: 60_000 });
 * store.advance(60_000);
 * console.log(await store.kv.get('session')); // undefined
 * ```
 */
export function memoryStore(options: MemoryStoreOptions = {}): MemoryStore {
  const known = {
    machines: true,
    time: { real: true, virtual: true },
    machineTimeMs: true,
    checkDeterminism: 'boolean',
  } as const;
  options = readOptions(arguments, { call: 'memoryStore()', at: 0, known });
  const { machines = [], time = 'real', machineTimeMs, checkDeterminism } = options;
  const example = 'memoryStore({ machines: [counter] })';
  if (!isObject(machines) || !(Symbol.iterator in machines))
    throw wrongArgument(machines, 'a list', 'the option machines', example);
  for (const machine of machines) requireArgument(machine, 'an object', 'a state machine', example);
  if (machineTimeMs !== undefined && (!Number.isSafeInteger(machineTimeMs) || machineTimeMs < 1))
    throw new StoreError('CONFIG_INVALID', 'machineTimeMs must be a positive integer');
  const channel = new MemoryChannel({ machines, time, machineTimeMs, checksDeterminism: checkDeterminism });
  const client = new Client({}, channel);
  return Object.assign(client, {
    advance: (ms: number) => channel.cluster.advance(ms),
    connect: (...args: readonly unknown[]) => connect(channel.cluster, args),
    settled: () => settle(channel.cluster),
    now: () => new Date(channel.cluster.clock.nowMs()),
    upgrade: (next: readonly AnyMachine[]) => channel.upgrade(next),
    runAllJobs: () => runAllJobs(client, channel.cluster),
    runDueJobs: () => runDueJobs(client, channel.cluster),
  });
}

/** See `MemoryStore.connect`. */
function connect(cluster: MemoryCluster, args: readonly unknown[]): MemoryClient {
  checkArguments(args, { call: 'connect()', count: 0 });
  if (cluster.clients.size === 0) throw new StoreError('CLOSED', 'the store is closed');
  const channel = new MemoryChannel(cluster);
  const client = new Client({}, channel);
  const close = client.close.bind(client);
  return Object.assign(client, {
    crash: () => channel.crash(),
    pause: () => channel.pause(),
    resume: () => channel.resume(),
    // A graceful shutdown needs the cluster, so a paused client would wait for ever.
    close: () => (channel.resume(), close()),
  });
}

/**
 * The cluster hands each event to its watch in the same turn, so only the readers' reactions remain. They have ended once
 * a few turns of the event loop pass without a request.
 */
async function settle(cluster: MemoryCluster): Promise<void> {
  for (let round = 0, quiet = 0; quiet < QUIET_ROUNDS && round < SETTLE_ROUNDS_MAX; round++) {
    const { requests } = cluster;
    await pause(SETTLE_MS);
    quiet = cluster.requests === requests ? quiet + 1 : 0;
  }
}

/** Waits until no job runs, and the workers have stopped sending commands. See `MemoryStore.runDueJobs`. */
async function runDueJobs(client: Client, cluster: MemoryCluster): Promise<void> {
  for (let quiet = 0; quiet < QUIET_ROUNDS;) {
    const { appliedIndex } = cluster.status;
    await pause(SETTLE_MS);
    const isWorking = (await client.queues()).some(({ counts }) => counts.received > 0);
    quiet = isWorking || cluster.status.appliedIndex !== appliedIndex ? 0 : quiet + 1;
  }
}

/** Advances time until no queue has a message left to deliver. See `MemoryStore.runAllJobs`. */
async function runAllJobs(client: Client, cluster: MemoryCluster): Promise<void> {
  let idleMs = 0;
  let before = '';
  for (;;) {
    await pause(SETTLE_MS);
    const queues = (await client.queues()).filter(({ isPaused }) => isPaused !== true);
    const busy = queues.find(
      ({ counts: { ready, delayed, received, behind } }) => ready + delayed + received + behind > 0,
    );
    if (busy === undefined) return;
    const now = JSON.stringify(queues);
    if (now !== before) idleMs = 0;
    before = now;
    const isWorking = queues.some(({ counts }) => counts.received > 0);
    if (isWorking) continue;
    if (busy.counts.delayed === 0 && idleMs > IDLE_MS_MAX) {
      const message = `no worker is processing the queue ${JSON.stringify(busy.queue)}`;
      throw new StoreError('TIMEOUT', message, { advice: 'Start `work()` before you wait for all jobs.' });
    }
    if (idleMs > IDLE_MS_MAX && !cluster.hasDeadline) {
      const message = `a run of ${JSON.stringify(busy.queue)} waits without a timeout, for a signal, a child or a newer worker`;
      throw new StoreError('TIMEOUT', message, {
        advice: 'Call `runDueJobs()` instead, or send the signal first.',
      });
    }
    idleMs += cluster.advanceToNext(IDLE_MS_MAX);
  }
}
