/** The FIFO wait queue of a lock. The first waiter gets the lock as soon as the lock has capacity. */

import type { Records } from '../../../records/records.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import type { At } from '../../framework/machine.ts';
import type { CrossMachineEvent } from '../history/revision-record.ts';
import {
  attachedTo,
  attachRequest,
  deleteRequest,
  detachRequest,
  getLock,
  getRequest,
  isHeld,
  type LockRequest,
  type LockState,
  putLock,
  putRequest,
  requestsOf,
} from './lock-records.ts';
import { HOLDERS_MAX, type LockEvent, LOCKS } from './lock-requests.ts';

/** Whether a lock has capacity for one more holder. */
export function hasHolderCapacity({ holders, holdersMax }: LockState, allowed: number): boolean {
  return holders < Math.min(holdersMax, allowed);
}

/** Grants the lock to a request, or appends the request to the wait queue. */
export function grantOrEnqueue(
  records: Records,
  request: LockRequest,
  isFree: boolean,
): readonly CrossMachineEvent[] {
  const { name, holdersMax } = request;
  const state = getLock(records, name);
  attachRequest(records, request);
  putRequest(records, isFree ? 'h' : 'w', request);
  putLock(
    records,
    name,
    isFree ? withHolderAdded(state, holdersMax) : { ...state, waiters: state.waiters + 1 },
  );
  return [lockEvent(isFree ? 'hold' : 'wait', request)];
}

/**
 * Removes a request that holds or waits for a lock, and grants the lock to the next waiters. Returns no events if there
 * is no such request.
 *
 * @param notifiesOwner - whether to send the request's client an event; true if another client may have ended the request
 */
export function releaseRequest(
  records: Records,
  name: string,
  token: number,
  at: At,
  { notifiesOwner }: { readonly notifiesOwner: boolean },
): readonly CrossMachineEvent[] {
  const holder = getRequest(records, 'h', name, token);
  const left = holder ?? getRequest(records, 'w', name, token);
  if (left === undefined) return [];
  detachRequest(records, left);
  deleteRequest(records, holder === undefined ? 'w' : 'h', left);
  const before = getLock(records, name);
  const state =
    holder === undefined
      ? { ...before, waiters: before.waiters - 1 }
      : withHolderRemoved(records, name, before, left);
  const events = [lockEvent('release', left), ...(notifiesOwner ? [leaseEvent('release', left)] : [])];
  return [...events, ...grantToWaiters(records, name, state, at)];
}

/** Releases all locks that a lease holds, and cancels all its waiting requests. For the options, see `releaseRequest`. */
export function releaseLeaseLocks(
  lease: string,
  at: At,
  options: { readonly notifiesOwner: boolean },
): readonly CrossMachineEvent[] {
  const records = AppliedAt.space(at, LOCKS);
  const attached = [...attachedTo(records, lease)];
  if (attached.length === 0) return [];
  // Remove the lease's waiting requests first, so that they are not granted a lock that the lease releases.
  const holds = ({ name, token }: (typeof attached)[number]): boolean =>
    isHeld(records, { lock: name, token });
  const held = attached.filter(holds);
  const waiting = attached.filter((request) => !holds(request));
  return [...waiting, ...held].flatMap(({ name, token }) =>
    releaseRequest(records, name, token, at, options),
  );
}

function grantToWaiters(
  records: Records,
  name: string,
  before: LockState,
  at: At,
): readonly CrossMachineEvent[] {
  const events: CrossMachineEvent[] = [];
  let state = before;
  while (state.waiters > 0) {
    const [next] = requestsOf(records, 'w', name, 1);
    if (next === undefined || !hasHolderCapacity(state, next.holdersMax)) break;
    const holder = { ...next, sinceWallMs: at.wallMs };
    deleteRequest(records, 'w', next);
    putRequest(records, 'h', holder);
    state = { ...withHolderAdded(state, next.holdersMax), waiters: state.waiters - 1 };
    events.push(lockEvent('hold', holder), leaseEvent('hold', holder));
  }
  putLock(records, name, state);
  return events;
}

function withHolderAdded(state: LockState, allowed: number): LockState {
  return { ...state, holders: state.holders + 1, holdersMax: Math.min(state.holdersMax, allowed) };
}

/**
 * Returns the state of a lock after one holder is removed. Recomputes `holdersMax`, the lowest limit among the
 * remaining holders; the search stops at the first holder that has the previous limit.
 */
function withHolderRemoved(records: Records, name: string, state: LockState, left: LockRequest): LockState {
  const holders = state.holders - 1;
  if (left.holdersMax > state.holdersMax) return { ...state, holders };
  let holdersMax = HOLDERS_MAX;
  if (holders > 0) {
    for (const other of requestsOf(records, 'h', name)) {
      holdersMax = Math.min(holdersMax, other.holdersMax);
      if (holdersMax === state.holdersMax) break;
    }
  }
  return { ...state, holders, holdersMax };
}

function lockEvent(kind: string, request: LockRequest): CrossMachineEvent {
  return { machine: LOCKS, kind, key: `n${request.name}`, value: toEvent(request) };
}

/** Builds the event for the client that owns the lease. That client has a single watch for all its locks. */
function leaseEvent(kind: string, request: LockRequest): CrossMachineEvent {
  return { machine: LOCKS, kind, key: `l${request.lease}`, value: toEvent(request) };
}

function toEvent({ name, token, host, process, value }: LockRequest): LockEvent {
  const event = { name, token, host, process };
  return value === undefined ? event : { ...event, value };
}
