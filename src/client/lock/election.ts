import { LOCK_REQUESTS, type LockHolder, LOCKS } from '../../core/machine/store/lock/lock-requests.ts';
import { checkArguments, readOptions } from '../../lib/base/read-options.ts';
import { bytesText, toBinary, type Bytes } from '../bytes.ts';
import { READ_OPTIONS, WAIT_OPTIONS } from '../calls/option-rules.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { expectKind, builtInMachineClient } from '../machine-client.ts';
import { nextEvent } from '../next-event.ts';
import type { CallOptions, ReadOptions } from '../options.ts';
import type { HeldLock } from './held-lock.ts';
import { LOCK_OPTIONS, type LockOptions, type LockSource } from './lock-acquirer.ts';
import { checkWork, type LockedWork, runWithLock } from './run-with-lock.ts';

const CALLBACK_ADVICE = 'To run a function while leading, call election.lead(value, work).';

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
   * Campaigns, and runs `work` while this process leads. After a lost leadership, it waits for `work` to end, ignores its
   * result or error, and campaigns again. If `work` ends while this process still leads, it resigns, and returns the
   * result or throws the error. `timeoutMs` limits each campaign.
   *
   * @param value - text that other processes can read, such as an address
   * @throws StoreError ABORTED or CLOSED, but never while `work` is running
   */
  async lead<Result>(value: Bytes, work: LockedWork<Result>, options: LockOptions = {}): Promise<Result> {
    checkWork(work, "election.lead('10.0.0.7:80', async ({ fence, signal }) => …)");
    options = readOptions(arguments, { call: 'lead()', at: 2, known: LOCK_OPTIONS });
    for (;;) {
      const outcome = await runWithLock(await this.campaign(value, options), work, options.signal);
      if (outcome.kind === 'done') return outcome.result;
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

/** Converts the holder of a lock to its public form. */
export function toLeader({ token, host, process, value }: LockHolder): Leader {
  return { value: value === undefined ? '' : bytesText(value), token, host, program: process };
}
