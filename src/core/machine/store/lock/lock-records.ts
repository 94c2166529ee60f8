/**
 * Records of the state machine `kvorum-lock`, by key:
 * - `n<name>`: the numbers of holders and waiters of a lock. A lock with neither has no record.
 * - `h<name><token>`: a request that holds the lock.
 * - `w<name><token>`: a request that waits for the lock.
 * - `a<lease><request><name>`: the token of a request, indexed by the lease that it is attached to.
 *
 * In `h` and `w` keys the name is length-prefixed, so that no name is a prefix of another.
 */

import { fromOrderedKey, ORDERED_KEY_LENGTH, orderedKey } from '../../../../lib/base/binary-string.ts';
import type { CountedRecords, ReadRecords, Records } from '../../../records/records.ts';
import { lengthPrefixed } from '../../framework/length-prefixed.ts';
import type { Fence } from '../keys/kv-types.ts';
import { LEASE_ID_LENGTH } from '../keys/lease-requests.ts';
import { HOLDERS_MAX, type LockHolder } from './lock-requests.ts';

export interface LockState {
  readonly holders: number;
  readonly waiters: number;
  /** Maximum number of holders now allowed: the lowest limit that any current holder has requested. */
  readonly holdersMax: number;
}

/** A request that holds a lock or waits for it. */
export interface LockRequest extends LockHolder {
  readonly name: string;
  readonly lease: string;
  readonly request: number;
  readonly holdersMax: number;
}

type StateRow = readonly [holders: number, waiters: number, holdersMax: number];
type RequestRow = readonly [
  holdersMax: number,
  lease: string,
  request: number,
  sinceWallMs: number,
  host: string,
  process: string,
  value?: Uint8Array,
];

const FREE: LockState = { holders: 0, waiters: 0, holdersMax: HOLDERS_MAX };

export function getLock(records: ReadRecords, name: string): LockState {
  const row = records.get<StateRow>(`n${name}`);
  return row === undefined ? FREE : fromState(row);
}

export function putLock(records: Records, name: string, { holders, waiters, holdersMax }: LockState): void {
  if (holders + waiters === 0) records.delete(`n${name}`);
  else records.put(`n${name}`, [holders, waiters, holdersMax] satisfies StateRow);
}

/** Number of locks that have a holder. */
export function countLocks(records: CountedRecords): number {
  return records.count('n', 'o');
}

/** Yields the locks with names above `after`, sorted by name. */
export function* locksAfter(
  records: ReadRecords,
  after: string,
  limit: number,
): Generator<readonly [name: string, state: LockState]> {
  for (const [key, row] of records.range<StateRow>(`n${after}\0`, 'o', { limit }))
    yield [key.slice(1), fromState(row)];
}

/** Yields the holders of the locks in a range of names, sorted by name and token. */
export function* holdersIn(
  records: ReadRecords,
  from: string,
  to: string | undefined,
): Generator<LockRequest> {
  for (const [key] of records.range(`n${from}`, to === undefined ? 'o' : `n${to}`))
    yield* requestsOf(records, 'h', key.slice(1));
}

/** Checks a fencing token: whether the lock is still held with this token. Used by fenced writes and transactions. */
export function isHeld(locks: ReadRecords, { lock, token }: Fence): boolean {
  return locks.get(keyOf('h', lock, token)) !== undefined;
}

/** Reads a request that holds a lock (`h`) or waits for it (`w`). */
export function getRequest(
  records: ReadRecords,
  list: 'h' | 'w',
  name: string,
  token: number,
): LockRequest | undefined {
  const row = records.get<RequestRow>(keyOf(list, name, token));
  return row === undefined ? undefined : fromRequest(name, token, row);
}

export function putRequest(records: Records, list: 'h' | 'w', lockRequest: LockRequest): void {
  const { name, token, holdersMax, lease, request, sinceWallMs, host, process, value } = lockRequest;
  const row: RequestRow = [holdersMax, lease, request, sinceWallMs, host, process];
  records.put(keyOf(list, name, token), value === undefined ? row : [...row, value]);
}

export function deleteRequest(records: Records, list: 'h' | 'w', { name, token }: LockRequest): void {
  records.delete(keyOf(list, name, token));
}

/** Yields the holders or the waiters of a lock, in request order. */
export function* requestsOf(
  records: ReadRecords,
  list: 'h' | 'w',
  name: string,
  limit: number = Infinity,
): Generator<LockRequest> {
  const prefix = `${list}${lengthPrefixed(name)}`;
  const end = prefix + '\xff'.repeat(ORDERED_KEY_LENGTH);
  for (const [key, row] of records.range<RequestRow>(prefix, end, { limit }))
    yield fromRequest(name, fromOrderedKey(key.slice(prefix.length)), row);
}

/** Attaches a request to its lease. */
export function attachRequest(records: Records, request: LockRequest): void {
  records.put(attachedKey(request), request.token);
}

export function detachRequest(records: Records, request: LockRequest): void {
  records.delete(attachedKey(request));
}

/** Returns the fencing token already issued to this request, if it is a retry; undefined if the request is new. */
export function tokenOf(
  records: ReadRecords,
  lockRequest: Pick<LockRequest, 'lease' | 'request' | 'name'>,
): number | undefined {
  return records.get(attachedKey(lockRequest));
}

/** Number of locks that a lease holds or waits for. */
export function countAttached(records: CountedRecords, lease: string): number {
  return records.count(`a${lease}`, `a${lease}\xff`);
}

/** Yields the names and tokens of all requests of a lease. */
export function* attachedTo(
  records: ReadRecords,
  lease: string,
): Generator<{ readonly name: string; readonly token: number }> {
  const nameAt = 1 + LEASE_ID_LENGTH + ORDERED_KEY_LENGTH;
  for (const [key, token] of records.range<number>(`a${lease}`, `a${lease}\xff`))
    yield { name: key.slice(nameAt), token };
}

function attachedKey({ lease, request, name }: Pick<LockRequest, 'lease' | 'request' | 'name'>): string {
  return `a${lease}${orderedKey(request)}${name}`;
}

function keyOf(list: 'h' | 'w', name: string, token: number): string {
  return `${list}${lengthPrefixed(name)}${orderedKey(token)}`;
}

function fromState([holders, waiters, holdersMax]: StateRow): LockState {
  return { holders, waiters, holdersMax };
}

function fromRequest(
  name: string,
  token: number,
  [holdersMax, lease, request, sinceWallMs, host, process, value]: RequestRow,
): LockRequest {
  const lockRequest = { name, token, holdersMax, lease, request, sinceWallMs, host, process };
  return value === undefined ? lockRequest : { ...lockRequest, value };
}
