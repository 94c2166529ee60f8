import {
  LOCK_LIST_MAX,
  LOCK_REQUESTS,
  type LockSummary,
} from '../../core/machine/store/lock/lock-requests.ts';
import { checkArguments, readOptions } from '../../lib/base/read-options.ts';
import { binaryText, toBinary, type Bytes } from '../bytes.ts';
import { READ_OPTIONS, WRITE_OPTIONS } from '../calls/option-rules.ts';
import { timeLeft } from '../calls/time-left.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import type { KvClient } from '../kv/kv-client.ts';
import type { LeasesClient } from '../lease/leases-client.ts';
import { expectKind, builtInMachineClient } from '../machine-client.ts';
import type { ReadOptions, WriteOptions } from '../options.ts';
import { allItems } from '../paged-items.ts';
import { Barrier } from './barrier.ts';
import { Counter } from './counter.ts';
import { Election, toLeader, type Leader } from './election.ts';
import { LockAcquirer } from './lock-acquirer.ts';
import { Mutex } from './mutex.ts';
import { ReadWriteLock } from './read-write-lock.ts';
import { Semaphore } from './semaphore.ts';
import { Shards } from './shards/shards.ts';

const OPTIONS_ADVICE =
  'Pass options to the call that acquires the lock, as in mutex(name).lock({ ttlMs: 5_000 }).';

/** A lock that has holders. */
export interface ListedLock {
  readonly name: string;
  /** Holders in the order of their requests, at most 100. */
  readonly holders: readonly (Leader & { readonly since: Date })[];
  /** Total number of holders. */
  readonly held: number;
  /** Number of waiting requests. */
  readonly waiting: number;
}

/**
 * Distributed locks and related primitives. Every lock is released if its holder dies. All kinds share one namespace: a
 * mutex and a semaphore with the same name are the same lock.
 */
export class LocksClient {
  readonly #channel: ClusterChannel;
  readonly #acquirer: LockAcquirer;
  readonly #kv: KvClient;
  /** What the client stops gracefully when it is closed. */
  readonly #workers: Set<AsyncDisposable>;
  readonly #machine;

  /** @internal */
  constructor(channel: ClusterChannel, leases: LeasesClient, kv: KvClient, workers: Set<AsyncDisposable>) {
    this.#channel = channel;
    this.#kv = kv;
    this.#workers = workers;
    this.#machine = builtInMachineClient(channel, LOCK_REQUESTS);
    this.#acquirer = new LockAcquirer(channel, leases);
  }

  /** A lock with one holder at a time. */
  mutex(name: string): Mutex {
    checkArguments(arguments, { call: 'mutex()', count: 1, advice: OPTIONS_ADVICE });
    return new Mutex(this.#acquirer, name);
  }

  /** A lock for many readers or one writer. */
  readWrite(name: string): ReadWriteLock {
    checkArguments(arguments, { call: 'readWrite()', count: 1, advice: OPTIONS_ADVICE });
    return new ReadWriteLock(this.#acquirer, name);
  }

  /** A lock with at most `permits` holders at a time. */
  semaphore(name: string, permits: number): Semaphore {
    checkArguments(arguments, { call: 'semaphore()', count: 2, advice: OPTIONS_ADVICE });
    return new Semaphore(this.#acquirer, name, permits);
  }

  /** A leader election among several processes. */
  election(name: string): Election {
    checkArguments(arguments, { call: 'election()', count: 1, advice: OPTIONS_ADVICE });
    return new Election(this.#acquirer, this.#channel, name);
  }

  /**
   * A fixed number of shards, at most 4,096, that the running members divide among themselves. Their keys and locks lie
   * below `shards/NAME/`, with `/` and `%` of the name percent-encoded.
   */
  shards(name: string, count: number): Shards {
    checkArguments(arguments, { call: 'shards()', count: 2, advice: 'Pass options to run(work, options).' });
    const host = { channel: this.#channel, kv: this.#kv, acquirer: this.#acquirer };
    return new Shards(host, this.#workers, name, count);
  }

  /** A barrier at which processes wait until its holder releases it. */
  barrier(name: string): Barrier {
    checkArguments(arguments, { call: 'barrier()', count: 1, advice: OPTIONS_ADVICE });
    return new Barrier(this.#acquirer, name);
  }

  /** An atomic counter, stored as the value of a key. */
  counter(key: string): Counter {
    checkArguments(arguments, { call: 'counter()', count: 1 });
    return new Counter(this.#channel, key);
  }

  /** Lists all held locks, sorted by name. */
  async list(options: ReadOptions = {}): Promise<readonly ListedLock[]> {
    options = readOptions(arguments, { call: 'list()', at: 0, known: READ_OPTIONS });
    return (await this.#all(options)).map(toListed);
  }

  /** Lists all elections that have a leader, sorted by name. The leader is the first holder. */
  async elections(options: ReadOptions = {}): Promise<readonly ListedLock[]> {
    options = readOptions(arguments, { call: 'elections()', at: 0, known: READ_OPTIONS });
    const found = await this.#all(options);
    // Tells elections from plain locks by `value`, which only an election's leader has, even if it is empty.
    return found.filter(({ holders: [leader] }) => leader?.value !== undefined).map(toListed);
  }

  /** Reads one lock or election; undefined if it has no holder. */
  async get(name: Bytes, options: ReadOptions = {}): Promise<ListedLock | undefined> {
    options = readOptions(arguments, { call: 'get()', at: 1, known: READ_OPTIONS });
    const { result } = await this.#machine.query({ kind: 'read', name: toBinary(name) }, options);
    const { lock } = expectKind(result, 'read');
    return lock && toListed(lock);
  }

  #all(options: ReadOptions): Promise<readonly LockSummary[]> {
    const call = timeLeft(options);
    return allItems('locks', async (last?: LockSummary) => {
      const query = { kind: 'list', after: last?.name ?? '', limit: LOCK_LIST_MAX } as const;
      return expectKind((await this.#machine.query(query, call())).result, 'list');
    });
  }

  /** Forcibly releases a lock from all of its holders, whose signals are then aborted. Resolves to the number of holders. */
  async break(name: Bytes, options: WriteOptions = {}): Promise<number> {
    options = readOptions(arguments, { call: 'break()', at: 1, known: WRITE_OPTIONS });
    const key = toBinary(name);
    const call = timeLeft(options);
    let broken = 0;
    // Loops because each response lists only some holders. Stops after the original number of holders, so that clients
    // that acquire the lock meanwhile keep it.
    for (let held = Infinity; broken < held;) {
      const { result } = await this.#machine.query({ kind: 'read', name: key }, call());
      const { lock } = expectKind(result, 'read');
      if (lock === undefined) break;
      if (held === Infinity) ({ held } = lock);
      const holders = lock.holders.slice(0, held - broken);
      await Promise.all(
        holders.map(({ token }) => this.#machine.command({ kind: 'break', name: key, token }, call())),
      );
      broken += holders.length;
    }
    return broken;
  }

  /**
   * Withdraws the waiting requests of a client that is closing. Returns undefined if there is nothing to wait for.
   *
   * @internal
   */
  withdrawAll(): Promise<unknown> | undefined {
    return this.#acquirer.close();
  }
}

function toListed({ name, holders, held, waiting }: LockSummary): ListedLock {
  return {
    name: binaryText(name),
    holders: holders.map((holder) => ({ ...toLeader(holder), since: new Date(holder.sinceWallMs) })),
    held,
    waiting,
  };
}
