import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import type { Fence, KvResult } from '../../../core/machine/store/keys/kv-types.ts';
import type { LeaseCommand, LeaseResult } from '../../../core/machine/store/keys/lease-requests.ts';
import type {
  LockAcquire,
  LockCommand,
  LockEvent,
  LockResult,
} from '../../../core/machine/store/lock/lock-requests.ts';
import type { CommittedHistory, ReferenceEntry } from '../monitors/reference.ts';
import { claim } from '../violation.ts';
import { claimResult } from './claim-result.ts';

const NAME = 'lock model';

interface LockRequest {
  readonly token: number;
  readonly lease: string;
  readonly request: number;
  readonly allowed: number;
}

interface LockQueue {
  holders: readonly LockRequest[];
  waiting: readonly LockRequest[];
}

/**
 * Checks leases and locks against an independent model:
 * - A lease expires with the first entry at or after its deadline, and never earlier.
 * - The locks of an expired lease pass to the next waiters, in FIFO order.
 * - A write with a fencing token takes effect if and only if its lock is still held with that token.
 *
 * @throws Violation
 */
export function checkLockHistory(reference: Pick<CommittedHistory, 'entries' | 'eventsOf'>): void {
  const model = new LockModel();
  const held = new Set<string>();
  for (const entry of reference.entries.values()) {
    model.advance(entry.logged.timeMs);
    const { outcome } = entry;
    const expected =
      entry.effective && outcome.kind === 'applied' ? model.apply(entry, outcome.revision) : undefined;
    follow(held, reference.eventsOf(entry.index));
    const actual = [...held].sort().join();
    const wanted = model.holders().join();
    claim(
      actual === wanted,
      NAME,
      () => `after entry ${entry.index}, the holders are ${actual}, not ${wanted}`,
    );
    if (expected === undefined || outcome.kind !== 'applied') continue;
    claimResult(NAME, entry, formatResult(entry, outcome.result), expected);
  }
}

/** Applies lock events to the set of held locks. Each element consists of a lock name and a fencing token. */
function follow(heldLocks: Set<string>, events: readonly StoreEvent[]): void {
  for (const { machine, kind, key, value } of events) {
    if (machine !== 'kvorum-lock' || !key.startsWith('n')) continue;
    const { name, token } = value as LockEvent;
    if (kind === 'hold') heldLocks.add(`${name} ${token}`);
    if (kind === 'release') heldLocks.delete(`${name} ${token}`);
  }
}

class LockModel {
  readonly #leases = new Map<string, { readonly ttlMs: number; readonly endMs: number }>();
  readonly #queues = new Map<string, LockQueue>();

  /** Expires the leases that are due. */
  advance(timeMs: number): void {
    for (const [id, { endMs }] of this.#leases) if (endMs <= timeMs) this.#endLease(id);
  }

  /** Returns all held locks, sorted. Each element consists of a lock name and a fencing token. */
  holders(): readonly string[] {
    return [...this.#queues]
      .flatMap(([name, { holders: held }]) => held.map(({ token }) => `${name} ${token}`))
      .sort();
  }

  /** Applies a command and returns its result as text, or undefined if it concerns neither leases nor locks. */
  apply({ logged: { machine, body, timeMs } }: ReferenceEntry, revision: number): string | undefined {
    if (machine === 'kvorum-lease') return this.#lease(body as LeaseCommand, timeMs);
    if (machine === 'kvorum-lock') return this.#lock(body as LockCommand, revision);
    if (machine !== 'kv') return undefined;
    const { fence } = body as { readonly fence?: Fence };
    return fence === undefined ? undefined : String(this.#holds(fence.lock, fence.token));
  }

  #lease(command: LeaseCommand, timeMs: number): string {
    switch (command.kind) {
      case 'grant': {
        const id = command.id ?? command.drawnId ?? '';
        if (this.#leases.has(id)) return 'refused';
        this.#leases.set(id, { ttlMs: command.ttlMs, endMs: timeMs + command.ttlMs });
        return 'granted';
      }
      case 'keep-alive':
        return command.ids
          .map((id) => {
            const ttlMs = this.#leases.get(id)?.ttlMs ?? 0;
            if (ttlMs > 0) this.#leases.set(id, { ttlMs, endMs: timeMs + ttlMs });
            return ttlMs;
          })
          .join();
      case 'revoke': {
        const existed = this.#leases.has(command.id);
        this.#endLease(command.id);
        return String(existed);
      }
      case 'time-to-live':
      default: {
        const endMs = this.#leases.get(command.id)?.endMs;
        return endMs === undefined ? 'gone' : String(endMs - timeMs);
      }
    }
  }

  #lock(command: LockCommand, revision: number): string {
    const { name } = command;
    const line = this.#queueOf(name);
    if (command.kind !== 'acquire') {
      const existed = [...line.holders, ...line.waiting].some(({ token }) => token === command.token);
      this.#drop(({ token }) => token === command.token, name);
      return String(existed);
    }
    const existing = [...line.holders, ...line.waiting].find(
      ({ lease, request }) => lease === command.lease && request === command.request,
    );
    if (existing === undefined) {
      if (!this.#leases.has(command.lease)) return 'lease-gone';
      line.waiting = [...line.waiting, lockRequestOf(command, revision)];
      grantWaiters(line);
      if (command.wait === false && !this.#holds(name, revision)) {
        line.waiting = line.waiting.filter(({ token }) => token !== revision);
        return 'taken';
      }
    }
    const token = existing?.token ?? revision;
    return `${this.#holds(name, token) ? 'held' : 'waiting'} ${token}`;
  }

  #queueOf(name: string): LockQueue {
    return this.#queues.getOrInsertComputed(name, () => ({ holders: [], waiting: [] }));
  }

  #holds(name: string, fencingToken: number): boolean {
    return this.#queueOf(name).holders.some(({ token }) => token === fencingToken);
  }

  #endLease(id: string): void {
    this.#leases.delete(id);
    this.#drop(({ lease }) => lease === id);
  }

  #drop(isGone: (request: LockRequest) => boolean, name?: string): void {
    for (const [each, line] of this.#queues) {
      if (name !== undefined && each !== name) continue;
      line.holders = line.holders.filter((request) => !isGone(request));
      line.waiting = line.waiting.filter((request) => !isGone(request));
      grantWaiters(line);
    }
  }
}

function lockRequestOf({ lease, request, holders }: LockAcquire, token: number): LockRequest {
  return { token, lease, request, allowed: holders };
}

/**
 * Grants the lock to waiters in FIFO order, while the number of holders is below the `allowed` limit of the next
 * waiter and of every current holder.
 */
function grantWaiters(line: LockQueue): void {
  for (let [next] = line.waiting; next !== undefined; [next] = line.waiting) {
    const allowed = Math.min(next.allowed, ...line.holders.map((request) => request.allowed));
    if (line.holders.length >= allowed) return;
    line.holders = [...line.holders, next];
    line.waiting = line.waiting.slice(1);
  }
}

function formatResult({ logged: { machine } }: ReferenceEntry, result: unknown): string {
  if (machine === 'kv') {
    const actual = result as KvResult;
    return String(!(actual.kind === 'refused' && actual.reason === 'fenced'));
  }
  const actual = result as LeaseResult | LockResult;
  switch (actual.kind) {
    case 'kept-alive':
      return actual.ttlsMs.join();
    case 'revoked':
    case 'released':
      return String(actual.existed);
    case 'time-to-live':
      return actual.exists ? String(actual.leftMs) : 'gone';
    case 'refused':
      return actual.reason === 'lease-exists' ? 'refused' : actual.reason;
    case 'held':
    case 'waiting':
      return `${actual.kind} ${actual.token}`;
    case 'granted':
    default:
      return actual.kind;
  }
}
