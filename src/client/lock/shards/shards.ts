import { hash, randomBytes } from 'node:crypto';
import { LOCK_OWNER_LENGTH_MAX, SHARDS_MAX } from '../../../core/machine/store/lock/lock-requests.ts';
import { TIMER_MS_MAX } from '../../../lib/base/cap-timer-delays.ts';
import { errorMessage, StoreError } from '../../../lib/base/errors.ts';
import { isObject } from '../../../lib/base/is-object.ts';
import type { Rules } from '../../../lib/base/read-fields.ts';
import { checkArguments, readOptions } from '../../../lib/base/read-options.ts';
import { requireArgument, wrongArgument } from '../../../lib/base/require-argument.ts';
import { onAbort, untilAborted } from '../../../lib/process/on-abort.ts';
import { prepareSignals, stopOnSignals } from '../../../lib/process/stop-signals.ts';
import { warnOnce } from '../../../lib/process/warn-once.ts';
import { bindListener } from '../../bind-context.ts';
import type { Bytes } from '../../bytes.ts';
import { READ_OPTIONS } from '../../calls/option-rules.ts';
import { callListener } from '../../mirror/call-listener.ts';
import type { ReadOptions } from '../../options.ts';
import { nameProgram } from '../../program-name.ts';
import { LOCK_TTL_MS } from '../lock-acquirer.ts';
import { checkWork } from '../run-with-lock.ts';
import { DrainFollower, type RegisteredInstance } from './drain-follower.ts';
import type { ShardDuty, ShardScope } from './owned-shards.ts';
import { readShardLocks } from './read-shard-locks.ts';
import { ShardGroup } from './shard-group.ts';
import { type ShardHost, ShardMember } from './shard-member.ts';

/** Default time in ms that a function gets to end after its signal has aborted. */
const STOP_MS = 10_000;
const EXAMPLE = "locks.shards('tenants', 64)";

export interface ShardOptions {
  /**
   * ID of this member, unique among the running ones. By default the ID of `service`, or a random one. A process with an
   * ID that is in use waits one TTL, so that an instance can restart after a crash. It is refused if the earlier
   * process is still running.
   */
  readonly id?: string;
  /** The result of `join` or `registry.register`. While it is drained, the member owns nothing, and it stops with it. */
  readonly service?: RegisteredInstance;
  /** If this member crashes, others take over its shards after this time; 10 s by default. */
  readonly ttlMs?: number;
  /** Time in ms after which a shard moves although its function has ignored the aborted signal; 10 s by default. */
  readonly stopMs?: number;
  /** Makes the member give up its shards and leave. */
  readonly signal?: AbortSignal;
  /** Whether SIGTERM and SIGINT make the member leave, and then exit the process, as for a job worker. True by default. */
  readonly signals?: boolean;
  /** Called when a shard's function throws or outlasts `stopMs`. By default, the process emits a warning. */
  readonly onError?: (error: unknown, context: { readonly shard: number }) => void;
}

const SHARD_OPTIONS: Rules<ShardOptions> = {
  id: 'selector',
  service: true,
  ttlMs: 'number',
  stopMs: 'number',
  signal: 'signal',
  signals: 'boolean',
  onError: true,
};

/** The present owner of a shard. */
export interface ShardOwner {
  readonly shard: number;
  /** ID of the member. */
  readonly id: string;
  readonly host: string;
  /** Fencing token, which increases with each new owner. */
  readonly token: number;
  readonly since: Date;
  /** ID of the member that gets the shard once this owner has stopped; undefined if the shard stays. */
  readonly movingTo: string | undefined;
}

/**
 * Divides a fixed number of shards among the running members. A shard has at most one owner, and with stable members each
 * has one, in shares that differ by at most one.
 */
export class Shards {
  readonly name: string;
  readonly count: number;
  readonly #group: ShardGroup;
  readonly #host: ShardHost;
  readonly #workers: Set<AsyncDisposable>;

  /** @internal Use `client.locks.shards`. */
  constructor(host: ShardHost, workers: Set<AsyncDisposable>, name: string, count: number) {
    requireArgument(name, 'a string', 'the name of shards', EXAMPLE);
    if (name === '') throw badRequest('the name of shards must not be empty');
    if (!Number.isInteger(count) || count < 1 || count > SHARDS_MAX)
      throw badRequest(`the count of shards must be an integer from 1 to ${SHARDS_MAX}, as in ${EXAMPLE}`);
    this.name = name;
    this.count = count;
    this.#group = new ShardGroup(name.toWellFormed(), count);
    this.#host = host;
    this.#workers = workers;
  }

  /**
   * Returns the shard of a key: the first four bytes of its SHA-256, big-endian, modulo `count`. A number counts as its
   * decimal text.
   */
  of(key: Bytes | number | bigint): number {
    checkArguments(arguments, { call: 'of()', count: 1 });
    const isNumber = typeof key === 'bigint' || Number.isFinite(key);
    if (!isNumber && typeof key !== 'string' && !ArrayBuffer.isView(key))
      throw wrongArgument(key, 'a string, a number or bytes', 'the key', "shards.of('customer-17')");
    return hash('sha256', isNumber ? String(key) : (key as Bytes), 'buffer').readUInt32BE() % this.count;
  }

  /**
   * Joins the members, and calls `work` for each shard that this member gets. The function should run until its `signal`
   * aborts. If it ends earlier, it is called again: after a second, or with exponential backoff if it has thrown.
   * Outlasts outages, and resolves once the member has left because of `signal`, its service, or the client's `close`.
   *
   * @throws StoreError CONFIG_INVALID if the name has another count, or a running member has the same ID
   */
  async run(work: (scope: ShardScope) => unknown, options: ShardOptions = {}): Promise<void> {
    checkWork(work, 'shards.run(async ({ shard, fence, signal }) => …)');
    options = readOptions(arguments, { call: 'run()', at: 1, known: SHARD_OPTIONS });
    const { service, signal, signals = true } = options;
    const closed = new AbortController();
    const duty = { ...this.#dutyOf(work, options), closed: closed.signal };
    if (signal?.aborted === true) return;
    const stop = new AbortController();
    // The member outlives the request that may have started it, so it leaves that request's trace and deadline.
    const done = bindListener(() => this.#takePart(duty, options, stop.signal))();
    const leave = async (): Promise<void> => {
      stop.abort();
      await done.catch(() => undefined);
      this.#workers.delete(worker);
    };
    const worker = { [Symbol.asyncDispose]: leave };
    this.#workers.add(worker);
    if (service !== undefined && 'onDrain' in service) service.onDrain(leave);
    else void service?.ended.then(leave);
    if (signals) prepareSignals();
    const { channel } = this.#host;
    const cleanups = [
      channel.hold?.(),
      channel.onClose(() => closed.abort()),
      onAbort(closed.signal, () => stop.abort()),
      signal && onAbort(signal, () => stop.abort()),
      signals ? stopOnSignals(() => leave().then(() => channel.unref())) : undefined,
    ];
    try {
      await done;
    } catch (error) {
      if (!stop.signal.aborted) throw error;
    } finally {
      this.#workers.delete(worker);
      for (const cleanup of cleanups) cleanup?.();
    }
  }

  /**
   * Lists the shards that have an owner, in order. The list is no snapshot of one revision.
   *
   * @throws StoreError CONFIG_INVALID if the name has another count
   */
  async owners(options: ReadOptions = {}): Promise<readonly ShardOwner[]> {
    options = readOptions(arguments, { call: 'owners()', at: 0, known: READ_OPTIONS });
    const [entry, holders] = await Promise.all([
      this.#host.kv.get(this.#group.assignmentKey, options),
      readShardLocks(this.#host.channel, this.#group, options),
    ]);
    const assigned = new Map<number, string>();
    for (const [id, shards] of entry === undefined ? [] : this.#group.decode(entry))
      for (const shard of shards) assigned.set(shard, id);
    return Array.from(holders, ([shard, holder]) => {
      const { process: id, host, token, sinceWallMs } = holder;
      const movingTo = assigned.get(shard) === id ? undefined : assigned.get(shard);
      return { shard, id, host, token, since: new Date(sinceWallMs), movingTo };
    });
  }

  async #takePart(
    duty: ShardDuty,
    { service, ttlMs = LOCK_TTL_MS }: ShardOptions,
    stop: AbortSignal,
  ): Promise<void> {
    await using member = new ShardMember(this.#host, duty, ttlMs);
    await using drain =
      service && new DrainFollower(this.#host.channel, service, (isDrained) => member.setDrained(isDrained));
    // An instance that is drained already must not take shards for a moment.
    await untilAborted(Promise.all([member.ready, drain?.ready]), stop);
    await member.run(stop);
  }

  /** @throws StoreError BAD_REQUEST */
  #dutyOf(work: ShardDuty['work'], options: ShardOptions): Omit<ShardDuty, 'closed'> {
    const { service, stopMs = STOP_MS, onError = (error, { shard }) => this.#warn(error, shard) } = options;
    if (service !== undefined && !(isObject(service) && ('onDrain' in service || 'ended' in service)))
      throw wrongArgument(
        service,
        'the result of join or register',
        'the option service',
        'run(work, { service })',
      );
    requireArgument(onError, 'a function', 'the option onError', 'run(work, { onError: console.error })');
    const { id = service?.id ?? `${nameProgram(process)}-${process.pid}-${randomBytes(3).toString('hex')}` } =
      options;
    if (id.length > LOCK_OWNER_LENGTH_MAX || !id.isWellFormed())
      throw badRequest(`the id of a member must be text of at most ${LOCK_OWNER_LENGTH_MAX} characters`);
    if (!(stopMs >= 0)) throw badRequest(`stopMs must be 0 or more, not ${stopMs}`);
    return {
      group: this.#group,
      id,
      work,
      stopMs: Math.min(stopMs, TIMER_MS_MAX),
      report: (error, shard) => callListener((context) => onError(error, context), { shard }),
      clock: this.#host.channel.clock,
    };
  }

  /** Thousands of shards may fail for one cause, so each message is shown once. */
  #warn(error: unknown, shard: number): void {
    const cause = errorMessage(error);
    warnOnce(
      `shard ${shard} of ${JSON.stringify(this.name)} failed: ${cause}. \`onError\` reports every failure`,
      {
        code: 'KVORUM_SHARD_FAILED',
        subject: `${this.name} ${cause}`,
      },
    );
  }
}

function badRequest(message: string): StoreError {
  return new StoreError('BAD_REQUEST', message, { outcome: 'not-applied' });
}
