import {
  KEEP_ALIVES_MAX,
  LEASE_REQUESTS,
  type LeaseCommand,
  type LeaseResult,
  type LeaseSummary,
  LIST_MAX,
} from '../../core/machine/store/keys/lease-requests.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import { requireArgument } from '../../lib/base/require-argument.ts';
import { performance, setImmediate } from '../../lib/process/node-globals.ts';
import { binaryText } from '../bytes.ts';
import { READ_OPTIONS, WAIT_OPTIONS, WRITE_OPTIONS } from '../calls/option-rules.ts';
import { NO_KEEP_ALIVE } from '../calls/process-keep-alive.ts';
import { keepInOrder, RenewalOrder, SINGLE } from '../calls/renewal-order.ts';
import { timeLeft } from '../calls/time-left.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { expectKind, builtInMachineClient } from '../machine-client.ts';
import type { CallOptions, ReadOptions, WriteOptions } from '../options.ts';
import { allItems } from '../paged-items.ts';
import { formatLeaseId, fromLeaseId, type LeaseId, toLeaseId } from './lease-id.ts';
import { LeaseRenewer } from './lease-renewer.ts';
import { Lease, type LeaseTime } from './lease.ts';
import { type ObtainedLease, obtainLease } from './obtain-lease.ts';

export interface GrantOptions extends WriteOptions {
  /** Lease TTL in ms: the lease expires this long after its last renewal. From 1 ms to 285 years. */
  readonly ttlMs: number;
  /** Id of the lease. By default the cluster generates one. */
  readonly id?: LeaseId;
}

/** A lease in a list. */
export interface ListedLease extends Omit<LeaseSummary, 'id'> {
  readonly id: LeaseId;
}

/** The renewals sent in one command. */
interface RenewalBatch {
  readonly ids: LeaseId[];
  /** TTL of each lease in ms; 0 for a lease that no longer exists. */
  readonly ttlsMs: Promise<readonly number[]>;
}

/** Manages leases. Keys attached to a lease are deleted when it expires or is revoked. */
export class LeasesClient {
  readonly #machine;
  readonly #channel: ClusterChannel;
  readonly #renewer: LeaseRenewer;
  /** For each lease that keeps the process alive, the function that lets the process exit. */
  readonly #processReleases = new Map<LeaseId, () => void>();
  readonly #order = new RenewalOrder<string | undefined>();
  readonly #renewals = new RenewalBatcher((ids) => this.#keepAlive(ids, {}));

  constructor(channel: ClusterChannel) {
    this.#channel = channel;
    this.#machine = builtInMachineClient(channel, LEASE_REQUESTS);
    this.#renewer = new LeaseRenewer((leases, options) =>
      this.#keepAlive(
        leases.map(({ id }) => id),
        options,
      ),
    );
    channel.onClose(() => this.#renewer.end('its client was closed'));
  }

  /**
   * Grants a lease, and renews it until it is revoked or lost, or the client is closed. The lease is valid when
   * the call resolves, unless its TTL is shorter than the cluster's response time.
   *
   * @throws StoreError LEASE_EXISTS if the id is in use
   */
  async grant(options: GrantOptions): Promise<Lease> {
    requireArgument(options, 'an object', 'the options of grant()', 'leases.grant({ ttlMs: 10_000 })');
    options = readOptions(arguments, {
      call: 'grant()',
      at: 0,
      known: { ...WRITE_OPTIONS, ttlMs: 'notNull', id: 'notNull' },
    });
    const lease = await this.open(options);
    // Keeps the process alive until the application revokes the lease, even if the lease is lost during an outage.
    this.#releaseProcess(lease.id);
    this.#processReleases.set(lease.id, this.#channel.hold?.() ?? NO_KEEP_ALIVE);
    return lease;
  }

  /**
   * Grants a lease like `grant`, but the lease does not keep the process alive.
   *
   * @internal
   */
  async open(grantOptions: GrantOptions): Promise<Lease> {
    const { ttlMs, id, ...options } = grantOptions;
    const left = timeLeft(options, this.#channel.timeoutMs);
    const wanted = id === undefined ? {} : { id: toLeaseId(id) };
    const obtained = await obtainLease(ttlMs, {
      grant: () =>
        this.#order.track(wanted.id, 'grant', this.#grant({ kind: 'grant', ttlMs, ...wanted }, id, left())),
      renew: async (own) => (await this.#keepAlive([own], left()))[0] !== 0,
    });
    const lease = new Lease(obtained.id, ttlMs, obtained.sentMs, {
      revoke: (own, call) => this.#revoke(own, call),
      timeToLive: (own, call) => this.timeToLive(own, call),
      keys: (own, call) => this.keys(own, call),
      letGo: (own) => this.#releaseProcess(own),
    });
    this.#renewer.add(lease);
    if (lease.signal.aborted) return lease;
    const subject = () => ({ kind: 'lease', id: toLeaseId(lease.id) }) as const;
    const onExpired = (): void => lease.end('it was not renewed in time');
    for (const undo of [this.#channel.keepStandby?.(), this.#channel.addRenewal?.({ subject, onExpired })])
      if (undo !== undefined) lease.signal.addEventListener('abort', undo, { once: true });
    return lease;
  }

  /** Renews a lease once. Resolves to its TTL in ms; undefined if it is gone. This client's leases renew automatically. */
  async keepAlive(id: LeaseId, options: WriteOptions = {}): Promise<number | undefined> {
    options = readOptions(arguments, { call: 'keepAlive()', at: 1, known: WRITE_OPTIONS });
    const [ttlMs = 0] = await this.#renewOnce(id, options);
    return ttlMs === 0 ? undefined : ttlMs;
  }

  /**
   * Revokes a lease and deletes its keys. `existed` is false if the lease was already gone. It needs write permission
   * for all of these keys.
   */
  async revoke(
    id: LeaseId,
    options: WriteOptions = {},
  ): Promise<{ readonly existed: boolean; readonly keys: number }> {
    options = readOptions(arguments, { call: 'revoke()', at: 1, known: WRITE_OPTIONS });
    return this.#revoke(id, options);
  }

  async #revoke(
    id: LeaseId,
    options: CallOptions,
  ): Promise<{ readonly existed: boolean; readonly keys: number }> {
    const command = { kind: 'revoke', id: toLeaseId(id) } as const;
    this.#releaseProcess(id);
    // Aborts the lease's signal first, since the holder must stop before the cluster can grant the same id again.
    this.#renewer.end('it was revoked', id);
    const { existed, keys } = expectKind(await this.#sendTracked(command.id, command, options), 'revoked');
    return { existed, keys };
  }

  /** Reads a lease's remaining TTL; undefined if the lease no longer exists. */
  async timeToLive(id: LeaseId, options: CallOptions = {}): Promise<LeaseTime | undefined> {
    options = readOptions(arguments, { call: 'timeToLive()', at: 1, known: WAIT_OPTIONS });
    const command = { kind: 'time-to-live', id: toLeaseId(id) } as const;
    const result = expectKind((await this.#machine.command(command, options)).result, 'time-to-live');
    return result.exists ? { ttlMs: result.ttlMs, leftMs: result.leftMs } : undefined;
  }

  /** Lists the keys attached to a lease, as text. The list is empty if the lease no longer exists. */
  async keys(id: LeaseId, options: CallOptions = {}): Promise<readonly string[]> {
    options = readOptions(arguments, { call: 'keys()', at: 1, known: WAIT_OPTIONS });
    const command = { kind: 'time-to-live', id: toLeaseId(id), keys: true } as const;
    const result = expectKind((await this.#machine.command(command, options)).result, 'time-to-live');
    return result.exists ? (result.keys ?? []).map(binaryText) : [];
  }

  /** Lists all leases in the cluster, sorted by id, with negative ids last. */
  async list(options: ReadOptions = {}): Promise<readonly ListedLease[]> {
    options = readOptions(arguments, { call: 'list()', at: 0, known: READ_OPTIONS });
    const call = timeLeft(options);
    const found = await allItems('leases', async (last?: LeaseSummary) => {
      const query = { kind: 'list', after: last?.id ?? '', limit: LIST_MAX } as const;
      return expectKind((await this.#machine.query(query, call())).result, 'list');
    });
    return found.map(({ id, ...rest }) => ({ id: fromLeaseId(id), ...rest }));
  }

  async #grant(command: LeaseCommand, id: LeaseId | undefined, options: CallOptions): Promise<ObtainedLease> {
    const startMs = performance.now();
    const reply = await this.#channel.command(
      LEASE_REQUESTS.name,
      () => command,
      options,
      (whole) => whole,
    );
    const result = reply.result as LeaseResult;
    if (result.kind === 'refused') throw refusal(result.reason, id);
    return { id: fromLeaseId(expectKind(result, 'granted').id), sentMs: reply.firstSentMs ?? startMs };
  }

  #releaseProcess(id: LeaseId): void {
    this.#processReleases.get(id)?.();
    this.#processReleases.delete(id);
  }

  async #sendTracked(
    id: string | undefined,
    command: LeaseCommand,
    options: CallOptions,
  ): Promise<LeaseResult> {
    return (await this.#order.track(id, command.kind, this.#machine.command(command, options))).result;
  }

  async #renewOnce(id: LeaseId, options: CallOptions): Promise<readonly number[]> {
    const encoded = toLeaseId(id); // Validates the id first, so that an invalid id cannot fail the rest of the batch.
    if (this.#order.mustFollow(encoded, 'keep-alive')) {
      const command = keepInOrder({ kind: 'keep-alive', ids: [encoded] } as const);
      return expectKind(await this.#sendTracked(encoded, command, options), 'kept-alive').ttlsMs;
    }
    const isUsual = Object.keys(options).length === 0;
    return isUsual ? [await this.#renewals.add(id)] : this.#keepAlive([id], options, { [SINGLE]: true });
  }

  async #keepAlive(
    ids: readonly LeaseId[],
    options: CallOptions,
    mark?: { readonly [SINGLE]: true },
  ): Promise<readonly number[]> {
    const command = { kind: 'keep-alive', ids: ids.map(toLeaseId), ...mark } as const;
    return expectKind((await this.#machine.command(command, options)).result, 'kept-alive').ttlsMs;
  }
}

function refusal(reason: 'lease-exists' | 'too-many-leases', id: LeaseId | undefined): StoreError {
  return reason === 'lease-exists'
    ? new StoreError('LEASE_EXISTS', `a lease with the id ${formatLeaseId(id ?? 0n)} already exists`)
    : new StoreError('NO_SPACE', 'the cluster has reached its lease limit');
}

/** Batches an application's concurrent renewals into one command, which costs little more than a single renewal. */
class RenewalBatcher {
  readonly #renew: (ids: readonly LeaseId[]) => Promise<readonly number[]>;
  #next: RenewalBatch | undefined;

  constructor(renew: (ids: readonly LeaseId[]) => Promise<readonly number[]>) {
    this.#renew = renew;
  }

  /** Renews a lease. Resolves to its TTL in ms; 0 if it no longer exists. */
  async add(id: LeaseId): Promise<number> {
    const group = (this.#next ??= this.#startBatch());
    const at = group.ids.push(id) - 1;
    if (group.ids.length === KEEP_ALIVES_MAX) this.#next = undefined;
    return (await group.ttlsMs)[at] ?? 0;
  }

  #startBatch(): RenewalBatch {
    const ids: LeaseId[] = [];
    const ttlsMs = new Promise<void>((resolve) => {
      setImmediate(resolve);
    }).then(() => {
      if (this.#next?.ids === ids) this.#next = undefined;
      return this.#renew(ids);
    });
    return { ids, ttlsMs };
  }
}
