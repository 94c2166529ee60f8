import { unreachable } from '../../../../lib/base/assert.ts';
import type { CountedRecords, ReadRecords, Records } from '../../../records/records.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import { defineBuiltInMachine, type MachineOf } from '../../framework/built-in-machine.ts';
import type { Applied, At } from '../../framework/machine.ts';
import { page } from '../../framework/page.ts';
import type { Steps } from '../../framework/steps.ts';
import { getLease } from '../keys/lease-records.ts';
import { LEASES } from '../keys/lease-requests.ts';
import {
  attachedTo,
  countAttached,
  countLocks,
  getLock,
  holdersIn,
  isHeld,
  type LockRequest,
  locksAfter,
  type LockState,
  requestsOf,
  tokenOf,
} from './lock-records.ts';
import {
  HOLDERS_LISTED_MAX,
  LEASE_LOCKS_MAX,
  LOCK_REQUESTS,
  type LockAcquire,
  type LockCommand,
  type LockHolder,
  type LockQuery,
  type LockQueryResult,
  type LockRefusal,
  type LockResult,
  LOCKS,
  type LockSummary,
  WAITERS_MAX,
  shardLockNames,
} from './lock-requests.ts';
import { grantOrEnqueue, hasHolderCapacity, releaseRequest } from './lock-wait-queue.ts';

/**
 * The state machine `kvorum-lock`: distributed mutexes, read-write locks, semaphores and leader elections. All are the
 * same primitive, a lock with holders and a wait queue. They differ only in how many holders each request allows.
 *
 * Each request belongs to a lease. When the lease expires or is revoked, the lock goes to the next waiters in the same
 * revision.
 *
 * Events have the kinds `hold`, `wait` and `release`, a `LockEvent` as value, and the key `n<lock name>`. If a client's
 * request changes without that client's action (it is granted after waiting, or broken), a second event with the key
 * `l<lease id>` notifies the client.
 */
export const lock: MachineOf<typeof LOCK_REQUESTS> = defineBuiltInMachine(LOCK_REQUESTS, {
  apply: applyLock,
  query: queryLock,
  keyOf: ({ name }) => `n${name}`,
  mayGrow: ({ kind }) => kind === 'acquire',
  usesReserve: () => true,
  counts: (records) => ({ locks: countLocks(records) }),
});

function applyLock(records: Records, command: LockCommand, at: At): Applied<LockResult> {
  switch (command.kind) {
    case 'acquire':
      return acquire(records, command, at);
    case 'release':
    case 'break': {
      const { kind, name, token } = command;
      const events = releaseRequest(records, name, token, at, { notifiesOwner: kind === 'break' });
      return { result: { kind: 'released', existed: events.length > 0 }, events };
    }
    default:
      return unreachable(command);
  }
}

function acquire(records: Records, command: LockAcquire, at: At): Applied<LockResult> {
  const { name, lease, request, holders: holdersMax, host = '', process = '', value } = command;
  const known = tokenOf(records, command);
  if (known !== undefined) {
    const kind = isHeld(records, { lock: name, token: known }) ? 'held' : 'waiting';
    return { result: { kind, token: known }, events: [] };
  }
  const state = getLock(records, name);
  const isFree = state.waiters === 0 && hasHolderCapacity(state, holdersMax);
  const reason = refusal(command, state, isFree, at);
  if (reason !== undefined) return { result: { kind: 'refused', reason }, events: [], refused: true };
  const token = at.revision;
  const lockRequest = { name, token, holdersMax, lease, request, sinceWallMs: at.wallMs, host, process };
  const events = grantOrEnqueue(
    records,
    value === undefined ? lockRequest : { ...lockRequest, value },
    isFree,
  );
  return { result: { kind: isFree ? 'held' : 'waiting', token }, events };
}

function refusal(
  { lease, wait = true }: LockAcquire,
  { waiters }: LockState,
  isFree: boolean,
  at: At,
): LockRefusal | undefined {
  const found = getLease(AppliedAt.space(at, LEASES), lease);
  if (found === undefined || found.deadlineMs <= at.timeMs) return 'lease-gone';
  const records: CountedRecords = AppliedAt.space(at, LOCKS);
  if (countAttached(records, lease) >= LEASE_LOCKS_MAX) return 'lease-full';
  if (isFree) return undefined;
  if (!wait) return 'taken';
  return waiters >= WAITERS_MAX ? 'too-many-waiters' : undefined;
}

function queryLock(records: ReadRecords, query: LockQuery): LockQueryResult | Steps<LockQueryResult> {
  switch (query.kind) {
    case 'read': {
      const lock = heldSummary(records, query.name);
      return lock === undefined ? { kind: 'read' } : { kind: 'read', lock };
    }
    case 'list':
      return listLocks(summariesAfter(records, query.after), query.limit);
    case 'shards':
      return listLocks(
        Iterator.from(shardLockNames(query)).map((name) => heldSummary(records, name)),
        query.count,
      );
    case 'holders':
      return listHolders(records, query);
    case 'requests': {
      const requests = Array.from(attachedTo(records, query.lease), ({ name, token }) => ({
        name,
        token,
        isHeld: isHeld(records, { lock: name, token }),
      }));
      return { kind: 'requests', requests };
    }
    default:
      return unreachable(query);
  }
}

function* listLocks(candidates: Iterable<LockSummary | undefined>, limit: number): Steps<LockQueryResult> {
  const { items, more } = yield* page(candidates, limit);
  return { kind: 'list', locks: items, more };
}

function* listHolders(
  records: ReadRecords,
  { from, to, afterToken = 0, limit }: Extract<LockQuery, { kind: 'holders' }>,
): Steps<LockQueryResult> {
  const candidates = holdersIn(records, from, to).map(({ name, token, lease }) =>
    name === from && token <= afterToken ? undefined : { name, token, lease },
  );
  const { items, more } = yield* page(candidates, limit);
  return { kind: 'holders', locks: items, more };
}

function* summariesAfter(records: ReadRecords, after: string): Generator<LockSummary> {
  for (const [name, state] of locksAfter(records, after, Infinity)) yield summary(records, name, state);
}

function heldSummary(records: ReadRecords, name: string): LockSummary | undefined {
  const state = getLock(records, name);
  return state.holders === 0 ? undefined : summary(records, name, state);
}

function summary(records: ReadRecords, name: string, { holders: held, waiters }: LockState): LockSummary {
  const holders = Array.from(requestsOf(records, 'h', name, HOLDERS_LISTED_MAX), toHolder);
  return { name, holders, held, waiting: waiters };
}

function toHolder({ token, sinceWallMs, host, process, value }: LockRequest): LockHolder {
  const holder = { token, sinceWallMs, host, process };
  return value === undefined ? holder : { ...holder, value };
}
