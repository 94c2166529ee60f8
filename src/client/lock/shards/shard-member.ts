import { LEASE_REQUESTS } from '../../../core/machine/store/keys/lease-requests.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { onAbort, untilAborted } from '../../../lib/process/on-abort.ts';
import { waitAtMost } from '../../../lib/process/retry.ts';
import { warnOnce } from '../../../lib/process/warn-once.ts';
import type { ClusterChannel } from '../../cluster-channel.ts';
import { retryTransient } from '../../jobs/retry-transient.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import type { KvClient } from '../../kv/kv-client.ts';
import { fromLeaseId, type LeaseId } from '../../lease/lease-id.ts';
import { builtInMachineClient, expectKind } from '../../machine-client.ts';
import { Mirror } from '../../mirror/mirror.ts';
import { prefixSource } from '../../mirror/prefix-source.ts';
import type { LockAcquirer } from '../lock-acquirer.ts';
import type { LockSession } from '../lock-session.ts';
import { WITHDRAW_MS } from '../run-with-lock.ts';
import { assignShards, type Shares } from './assign-shards.ts';
import { OwnedShards, type ShardDuty } from './owned-shards.ts';

/** Number of the oldest members that update the assignment. With several, one that has just crashed delays no move. */
const ASSIGNERS_MAX = 3;

/** The parts of a client that shards are built on. */
export interface ShardHost {
  readonly channel: ClusterChannel;
  readonly kv: KvClient;
  readonly acquirer: LockAcquirer;
}

/** The time during which a member has one lease. */
interface Membership {
  readonly lease: LeaseId;
  readonly owned: OwnedShards;
  /** Aborted when the lease is lost, the member stops, or a lock is refused. */
  readonly signal: AbortSignal;
}

/**
 * One process in a group of shards. After each change of the group's keys, it takes the shards that the assignment gives
 * it, and makes at most one write that brings the keys closer to the truth: it registers itself, deregisters itself while
 * drained, or balances the assignment. Each write is conditional, so one that rests on an outdated mirror does nothing.
 */
export class ShardMember implements AsyncDisposable {
  readonly #host: ShardHost;
  readonly #duty: ShardDuty;
  readonly #ttlMs: number;
  readonly #key: string;
  readonly #keys: Mirror<KeyValue>;
  #changed = Promise.withResolvers<void>();
  #isDrained = false;
  #assignment: { readonly entry: KeyValue; readonly shares: Shares } | undefined;
  /** The last lease that may have got this member's key. */
  #claimedWith: LeaseId | undefined;

  constructor(host: ShardHost, duty: ShardDuty, ttlMs: number) {
    this.#host = host;
    this.#duty = duty;
    this.#ttlMs = ttlMs;
    this.#key = duty.group.membersPrefix + duty.id;
    this.#keys = new Mirror(prefixSource(host.channel, host.kv, duty.group.prefix, (entry) => entry));
    this.#keys.onChange(() => this.#wake());
    void this.#keys.ended.then(() => this.#wake());
  }

  /** Resolves once the group's keys have been read. */
  get ready(): Promise<void> {
    return this.#keys.ready;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#keys.close();
  }

  /** A drained member gives up its shards, and takes none. */
  setDrained(isDrained: boolean): void {
    this.#isDrained = isDrained;
    this.#wake();
  }

  /** Takes part until `stop` aborts, with a new lease after each loss. Rejects on an error that no retry would mend. */
  async run(stop: AbortSignal): Promise<void> {
    while (!stop.aborted) {
      const session = await retryTransient(stop, () => this.#host.acquirer.openSession(this.#ttlMs, stop));
      await this.#serve(session, stop);
    }
  }

  async #serve(session: LockSession, stop: AbortSignal): Promise<void> {
    const { lease } = session;
    const refused = new AbortController();
    const owned = new OwnedShards(this.#duty, session, (error) => refused.abort(error));
    const signal = AbortSignal.any([stop, lease.signal, refused.signal]);
    const membership = { lease: lease.id, owned, signal };
    const unlisten = onAbort(signal, () => owned.set([]));
    try {
      for (;;) await retryTransient(signal, () => this.#step(membership).catch(this.#warnIfFull));
    } catch (error) {
      if (error instanceof StoreError && error.code === 'LEASE_GONE')
        lease.end('the cluster expired or revoked it');
      if (!lease.signal.aborted && !stop.aborted)
        throw refused.signal.aborted ? refused.signal.reason : error;
    } finally {
      unlisten();
      // Deregisters first, so that each shard moves when its own function ends, and does not wait for the slowest.
      void this.#deregister(lease.id, lease.signal).catch(() => undefined);
      await owned.close();
      // If the revocation fails, the lease expires.
      await waitAtMost(lease.revoke({ timeoutMs: WITHDRAW_MS }), WITHDRAW_MS).catch(() => undefined);
    }
  }

  /** Acts on the present keys, and then waits for their next change. */
  async #step(membership: Membership): Promise<void> {
    const { lease, owned, signal } = membership;
    signal.throwIfAborted();
    const changed = this.#changed.promise;
    const shares = this.#shares();
    const holder = this.#keys.get(this.#key);
    const isRegistered = holder?.lease === lease;
    // A key's deletion by hand takes nothing away: the member registers again, and the locks still protect the shards.
    const isAssigned =
      (isRegistered || (holder === undefined && this.#claimedWith === lease)) && !this.#isDrained;
    owned.set(isAssigned ? (shares?.get(this.#duty.id) ?? []) : []);
    if (shares === undefined) await this.#assign(new Map(), signal);
    else if (this.#isDrained) await this.#deregister(lease, signal);
    else if (isRegistered) await this.#balance(shares, signal);
    else if (holder === undefined) await this.#register(lease, signal);
    else if (holder.lease !== this.#claimedWith) await this.#outwait(holder, signal);
    await this.#wait(changed, signal);
  }

  /** Returns the assigned shares; undefined if the group is new. */
  #shares(): Shares | undefined {
    const entry = this.#keys.get(this.#duty.group.assignmentKey);
    if (entry !== this.#assignment?.entry)
      this.#assignment = entry && { entry, shares: this.#duty.group.decode(entry) };
    return this.#assignment?.shares;
  }

  async #register(lease: LeaseId, signal: AbortSignal): Promise<void> {
    this.#claimedWith = lease;
    const options = { lease, signal, timeoutMs: Infinity };
    await this.#host.kv.compareAndSet(this.#key, { version: 0 }, String(this.#ttlMs), options);
  }

  async #deregister(lease: LeaseId, signal: AbortSignal): Promise<void> {
    const own = this.#keys.get(this.#key);
    if (own?.lease !== lease) return;
    await this.#host.kv.compareAndDelete(this.#key, { modRevision: own.modRevision }, { signal });
  }

  async #balance(before: Shares, signal: AbortSignal): Promise<void> {
    const { group, id } = this.#duty;
    const members = [...this.#keys.values()]
      .filter((entry) => entry.key.startsWith(group.membersPrefix) && entry.lease !== undefined)
      .sort((one, other) => one.createRevision - other.createRevision)
      .map((entry) => entry.key.slice(group.membersPrefix.length));
    if (members.indexOf(id) >= ASSIGNERS_MAX) return;
    const after = assignShards(group.count, members, before);
    if (members.some((each) => String(after.get(each)) !== String(before.get(each))))
      await this.#assign(after, signal);
  }

  /** Replaces the assignment that the mirror shows. The mirror's members are at least as new as those of its author. */
  async #assign(shares: Shares, signal: AbortSignal): Promise<void> {
    const { group } = this.#duty;
    const seen = this.#assignment?.entry;
    const expected = seen === undefined ? { version: 0 } : { modRevision: seen.modRevision };
    const options = { signal, timeoutMs: Infinity };
    await this.#host.kv.compareAndSet(group.assignmentKey, expected, group.encode(shares), options);
  }

  /**
   * Waits until another process's key with this member's ID is gone. A lease that is never renewed measures that key's
   * TTL in the cluster's own time, which stands still during a failover: only a live process outlasts it.
   *
   * @throws StoreError CONFIG_INVALID if the other process is alive
   */
  async #outwait(holder: KeyValue, signal: AbortSignal): Promise<void> {
    const { group, id } = this.#duty;
    const call = { signal, timeoutMs: Infinity };
    const leases = builtInMachineClient(this.#host.channel, LEASE_REQUESTS);
    const ttlMs = (Number(holder.text()) || this.#ttlMs) + 1;
    const granted = await leases.command({ kind: 'grant', ttlMs }, call);
    const lease = fromLeaseId(expectKind(granted.result, 'granted').id);
    const timer = `${group.prefix}waiting/${lease}`;
    const { revision } = await this.#host.kv.put(timer, id, { ...call, lease });
    while (this.#keys.get(this.#key)?.createRevision === holder.createRevision) {
      if (this.#keys.revision >= revision && !this.#keys.has(timer))
        throw new StoreError(
          'CONFIG_INVALID',
          `another running member of the shards ${JSON.stringify(group.name)} has the id ${JSON.stringify(id)}`,
          { outcome: 'not-applied', advice: 'Give each member its own id, or none.' },
        );
      await this.#wait(this.#changed.promise, signal);
    }
  }

  /** A full quota or a used-up reserve may last, and a member waits for its end. */
  readonly #warnIfFull = (error: unknown): never => {
    if (error instanceof StoreError && error.code === 'NO_SPACE')
      warnOnce(`the shards ${JSON.stringify(this.#duty.group.name)} cannot be assigned: ${error.message}`, {
        code: 'KVORUM_SHARD_FAILED',
      });
    throw error;
  };

  async #wait(changed: Promise<void>, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    await untilAborted(changed, signal);
  }

  #wake(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }
}
