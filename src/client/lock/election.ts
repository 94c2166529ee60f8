import { LOCK_REQUESTS, type LockHolder, LOCKS } from '../../core/machine/store/lock/lock-requests.ts';
import { type ErrorCode, StoreError } from '../../lib/base/errors.ts';
import { checkArguments, readOptions } from '../../lib/base/read-options.ts';
import { AbortScope } from '../../lib/process/abort-scope.ts';
import { performance } from '../../lib/process/node-globals.ts';
import { Backoff, sleep } from '../../lib/process/retry.ts';
import { warnOnce } from '../../lib/process/warn-once.ts';
import { bytesText, toBinary, type Bytes } from '../bytes.ts';
import { READ_OPTIONS, WAIT_OPTIONS } from '../calls/option-rules.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { copyRequest } from '../copy-request.ts';
import { expectKind, builtInMachineClient } from '../machine-client.ts';
import { nextEvent } from '../next-event.ts';
import type { CallOptions, ReadOptions } from '../options.ts';
import type { HeldLock } from './held-lock.ts';
import { LOCK_OPTIONS, type LockOptions, type LockSource } from './lock-acquirer.ts';
import { checkWork, type LockedWork, type LockOutcome, runWithLock } from './run-with-lock.ts';

const CALLBACK_ADVICE = 'To run a function while leading, call election.lead(value, work).';
/** Minimum and maximum backoff in ms before `lead` campaigns again after an outage. */
const BACKOFF_MIN_MS = 100;
const BACKOFF_MAX_MS = 10_000;
/** The errors that say that the cluster is unavailable or busy. A session expires only if it could not be renewed. */
const OUTAGE_CODES: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'NOT_LEADER',
  'NO_LEADER',
  'LEADERSHIP_LOST',
  'READ_UNCONFIRMED',
  'TOO_BUSY',
  'SHUTTING_DOWN',
  'SESSION_EXPIRED',
  'SESSION_LIMIT',
  'CONNECTION_LIMIT',
  'UNREACHABLE',
  'TIMEOUT',
]);

/** Leader of an election. */
export interface Leader {
  /** Text that the leader passed to `campaign`, such as its address. */
  readonly value: string;
  /** Fencing token, which increases with each new leader. */
  readonly token: number;
  readonly host: string;
  readonly program: string;
}

/** Leader election: one of several processes leads. The others wait, and take over in the order in which they campaigned. */
export class Election {
  readonly name: string;
  readonly #source: LockSource;
  readonly #channel: ClusterChannel;
  /** The leadership that this object has won last. */
  #led: HeldLock | undefined;

  constructor(source: LockSource, channel: ClusterChannel, name: string) {
    this.name = name;
    this.#source = source;
    this.#channel = channel;
  }

  /**
   * Campaigns, and runs `work` while this process leads. After a lost leadership, it waits for `work` to end, ignores
   * its result or error, and campaigns again. If `work` ends while this process still leads, it resigns, and returns the
   * result or throws the error. But after a `StoreError` that says that the cluster is unavailable or busy, it resigns,
   * warns, and campaigns again with backoff. `timeoutMs` limits each campaign. A timeout of `work` while the cluster is
   * healthy, as in a wait for a lock, ends `lead`.
   *
   * @param value - text that other processes can read, such as an address
   * @throws StoreError ABORTED or CLOSED, but never while `work` is running
   */
  async lead<Result>(value: Bytes, work: LockedWork<Result>, options: LockOptions = {}): Promise<Result> {
    checkWork(work, "election.lead('10.0.0.7:80', async ({ fence, signal }) => …)");
    options = readOptions(arguments, { call: 'lead()', at: 2, known: LOCK_OPTIONS });
    value = copyRequest(value);
    using stop = new AbortScope(options.signal);
    const unlisten = this.#channel.onClose(() => stop[Symbol.dispose]());
    const backoff = new Backoff(BACKOFF_MIN_MS, BACKOFF_MAX_MS);
    try {
      for (;;) {
        const startMs = performance.now();
        const outcome = await this.#leadOnce(value, work, options);
        if (outcome.kind === 'done') return outcome.result;
        if (outcome.kind === 'lost') continue;
        const { code, message } = outcome.error;
        warnOnce(`the election ${JSON.stringify(this.name)} campaigns again after ${code}: ${message}`, {
          code: 'KVORUM_LEADER_RESIGNED',
          subject: `${this.name} ${code}`,
        });
        if (performance.now() - startMs > BACKOFF_MAX_MS) backoff.reset();
        await sleep(backoff.nextMs(), { signal: stop.signal });
      }
    } finally {
      unlisten();
    }
  }

  /** Campaigns, and runs `work` for one term. */
  async #leadOnce<Result>(
    value: Bytes,
    work: LockedWork<Result>,
    options: LockOptions,
  ): Promise<LockOutcome<Result> | { readonly kind: 'outage'; readonly error: StoreError }> {
    const { signal, timeoutMs = Infinity } = options;
    let outage: StoreError | undefined;
    // An error is judged at once, since the release that follows it waits until the cluster has returned.
    const judge = (error: unknown): never => {
      if (isOutage(error, this.#channel)) outage = error;
      throw error;
    };
    try {
      const campaign = this.campaign(value, options);
      // A caller that has limited the campaign gets its failure.
      const lock = await (timeoutMs === Infinity ? campaign.catch(judge) : campaign);
      return await runWithLock(lock, (scope) => Promise.try(work, scope).catch(judge), signal);
    } catch (error) {
      if (outage === undefined || signal?.aborted === true) throw error;
      return { kind: 'outage', error: outage };
    }
  }

  /**
   * Waits until this process is the leader. It must stop acting as leader as soon as the result's `signal` is aborted,
   * since another process may take over soon afterwards.
   *
   * @param value - text that other processes can read, such as an address
   */
  async campaign(value: Bytes = '', options: LockOptions = {}): Promise<HeldLock> {
    options = readOptions(arguments, {
      call: 'campaign()',
      at: 1,
      known: LOCK_OPTIONS,
      advice: CALLBACK_ADVICE,
    });
    this.#led = await this.#source.lock({ name: this.name, holders: 1, value }, options);
    return this.#led;
  }

  /**
   * Gives up leadership, and first aborts its signal. Does nothing if this object has not won the election. For `lead`,
   * it counts as a lost leadership.
   */
  async resign(): Promise<void> {
    checkArguments(arguments, { call: 'resign()', count: 0 });
    const led = this.#led;
    this.#led = undefined;
    led?.lose();
    await led?.release();
  }

  /** Reads the current leader; undefined if there is none. */
  async leader(options: ReadOptions = {}): Promise<Leader | undefined> {
    options = readOptions(arguments, { call: 'leader()', at: 0, known: READ_OPTIONS });
    return (await this.#read(options)).leader;
  }

  /** Yields the current leader, and then each change. Yields undefined while there is no leader. */
  async *observe(options: CallOptions = {}): AsyncGenerator<Leader | undefined, void, undefined> {
    options = readOptions(arguments, { call: 'observe()', at: 0, known: WAIT_OPTIONS });
    const { signal } = options;
    let reportedToken: number | undefined = -1;
    for (;;) {
      const { leader, revision } = await this.#read({ timeoutMs: Infinity, ...options });
      if (leader?.token !== reportedToken) yield leader;
      reportedToken = leader?.token;
      const position = { machine: LOCKS, key: `n${toBinary(this.name)}`, after: revision };
      const eventKind = await nextEvent(this.#channel, position, signal, (kind) => kind !== 'wait');
      if (eventKind === undefined) return;
    }
  }

  async #read(
    options: ReadOptions,
  ): Promise<{ readonly leader: Leader | undefined; readonly revision: number }> {
    const locks = builtInMachineClient(this.#channel, LOCK_REQUESTS);
    const { result, revision } = await locks.query({ kind: 'read', name: toBinary(this.name) }, options);
    const [holder] = expectKind(result, 'read').lock?.holders ?? [];
    return { leader: holder === undefined ? undefined : toLeader(holder), revision };
  }
}

/** A long wait, as for another lock, can also time out on a healthy cluster. */
function isOutage(error: unknown, channel: ClusterChannel): error is StoreError {
  if (!(error instanceof StoreError) || !OUTAGE_CODES.has(error.code)) return false;
  return error.reason !== 'long-wait' || channel.isUnavailable === true;
}

/** Converts the holder of a lock to its public form. */
export function toLeader({ token, host, process, value }: LockHolder): Leader {
  return { value: value === undefined ? '' : bytesText(value), token, host, program: process };
}
