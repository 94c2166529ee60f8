/** Server processes that a benchmark starts, measures and stops. */
export interface Servers {
  readonly name: string;
  /** Pids of the server processes. */
  readonly pids: readonly number[];
  /** Directory with the data of the servers; undefined if they store none. */
  readonly directory: string | undefined;
  /** Returns the pid of the leader. Only Kvorum has this, since one thread of its leader handles every put. */
  leaderPid?(): Promise<number>;
  /** Starts the target, and resolves when it is ready for calls. */
  start(): Promise<void>;
  /** Stops the target, even if it has not fully started, and removes its data. */
  stop(): Promise<void>;
}

/** The target of a load of keys: a store, or a stand-in for one. */
export interface Target extends Servers {
  put(key: string, value: Uint8Array): Promise<void>;
  /** Reads a key with the strongest consistency that the store offers. */
  get(key: string): Promise<void>;
}

/** SIGKILL closes a node's connections. SIGSTOP leaves them open, so that the node falls silent. */
export type FailureSignal = 'SIGKILL' | 'SIGSTOP';

/** A closed-loop load of keys, for a store whose client may run in another process. */
export interface KeyLoad {
  /**
   * A `multi` is a put in a batch, which Kvorum's client forms automatically. A `get` has the store's strongest
   * consistency, and a `stale-get` reads one node's state. A `watch` is one put at a time, whose latency lasts until
   * another client has its event.
   */
  readonly kind: 'put' | 'multi' | 'get' | 'stale-get' | 'watch';
  readonly connections: number;
  /** Operations in flight on all connections together. */
  readonly inFlight: number;
  readonly durationMs: number;
}

/** The result of a `KeyLoad`. Each put of a batch counts for the rate, and the whole batch for the latencies. */
export interface KeyLoadResult {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** A store of several nodes, with a client in this process. */
export interface StoreTarget extends Target, FailoverTarget {
  readonly directory: string;
}

/** A store of several nodes, one of which is the leader. */
export interface FailoverTarget extends Servers {
  /** Puts a key, and rejects unless the store acknowledges the put within `timeoutMs`, retries included. */
  putWithin(key: string, value: Uint8Array, timeoutMs: number): Promise<void>;
  /** Sends the leader a signal. Returns the time of the signal, by `performance.now()`. */
  failLeader(signal: FailureSignal): Promise<number>;
  /** Restarts the failed node, and waits until it has rejoined the cluster. */
  revive(): Promise<void>;
}

/** A store's leader, for a benchmark that slows it down. */
export interface LeaderProcess {
  readonly pid: number;
  /** Whether its main thread syncs by writing to a file that is opened with O_DSYNC. */
  readonly syncsByWriting: boolean;
  /** Lengthens its round trip to the other nodes. The store must have been created with a round trip. */
  readonly slowLinks: (addedRttMs: number) => void;
}

/** A store that can change several keys atomically. */
export interface TransactionalTarget extends StoreTarget {
  /** If the first key exists, puts both keys and reads the second. Resolves to whether the condition held. */
  putBoth(first: string, second: string, value: Uint8Array): Promise<boolean>;
}

/** A store that can read many keys as they were at one revision. */
export interface RangedTarget extends StoreTarget {
  /** Reads all keys with a prefix, with their values. Resolves to their number. */
  readAll(prefix: string): Promise<number>;
}

/** A store that can notify clients of changes. */
export interface WatchableTarget extends StoreTarget {
  /**
   * Calls `onEvent` for every put under the prefix, once the watch has started. Returns a function that cancels the watch.
   */
  watch(prefix: string, onEvent: () => void): () => Promise<void>;
}

/** A store with locks. */
export interface LockingTarget extends StoreTarget {
  /** Returns a function that acquires a free lock and releases it. All locks share one lease. */
  locker(): Promise<(name: string) => Promise<void>>;
}

/** A store with leases. */
export interface LeasingTarget extends StoreTarget {
  /** Grants a lease. Returns a function that renews it once. */
  grantLease(ttlSeconds: number): Promise<() => Promise<void>>;
}

/** A small job, such as sending an email. */
export interface SmallJob {
  readonly id: number;
  readonly to: string;
}

/** One process that both sends and processes jobs. */
export interface JobWork {
  send(job: SmallJob): Promise<unknown>;
  /** Stops the worker. */
  close(): Promise<void>;
}

/** A store with jobs. */
export interface JobsTarget extends Target {
  /** Starts a worker that processes up to `concurrency` jobs at once. Completed jobs are not retained. */
  work(concurrency: number, handler: (job: SmallJob) => void): Promise<JobWork>;
}
