/**
 * Idempotency keys. When a command has an idempotency key, its result is cached for retries:
 * - `k/<caller>/<key>` stores the log index of the command.
 * - `kq/<index>` stores the command's result. These records expire by age.
 */

import { byteOrder, orderedKey } from '../../../../lib/base/binary-string.ts';
import { isRecord } from '../../../../lib/base/is-object.ts';
import type { Records } from '../../../records/records.ts';
import { describeExpiryAt } from '../../framework/credential-expiry.ts';
import type { Applied, At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import { ExpiringList } from './expiring-list.ts';
import { readOrder } from './order-records.ts';
import { withoutAddress } from './orders.ts';
import { createRefusal, type Refused } from './refusal.ts';
import { IDEMPOTENCY_BYTES_MAX, IDEMPOTENCY_TTL_MS } from './shop-limits.ts';
import type { Repeatable, SessionCommand, ShopCommand, ShopResult, UserCommand } from './shop-types.ts';
import { findSession, replaceResetToken, replaceToken } from './user-sessions.ts';
import { readUser } from './users.ts';

/** Commands for users and sessions. They contain secrets, so neither their result nor their fingerprint is cached. */
type SecretCommand = UserCommand | SessionCommand;

interface CachedSecretResult {
  readonly name: string;
  readonly kind: SecretCommand['kind'];
  readonly userId: number;
  readonly sessionId: number;
  /** The result, cached only if it contains nothing but ids, numbers and times. */
  readonly plain?: ShopResult;
}

interface CachedResult {
  /** Key of the record (`k/<caller>/<key>`) that points to this cached result. */
  readonly name: string;
  readonly fingerprint: number;
  readonly result: ShopResult;
}

/** Cached results, by the log index of their command. */
export const cachedResults: ExpiringList<CachedSecretResult | CachedResult> = new ExpiringList('kq', {
  retentionMs: IDEMPOTENCY_TTL_MS,
  bytesMax: IDEMPOTENCY_BYTES_MAX,
});

const LOW_FACTOR = 0x01000193;
const HIGH_FACTOR = 0x2c1b3c6d;

/** Checks the idempotency key: returns the cached outcome of a repeated command; undefined for a new command. */
export function replayResult(
  records: Records,
  command: ShopCommand,
  at: At,
): Applied<ShopResult> | undefined {
  const name = nameOf(command);
  const index = name === undefined ? undefined : records.get<number>(name);
  const cached = index === undefined ? undefined : cachedResults.get(records, index);
  if (cached === undefined) return undefined;
  if ('result' in cached) {
    if (isSecret(command) || !fingerprintsOf(command, at).includes(cached.fingerprint))
      return keyReused(command);
    return { result: withAddress(records, cached.result), events: [] };
  }
  if (!isSecret(command) || cached.kind !== command.kind) return keyReused(command);
  if ('userId' in command && command.userId !== cached.userId) return keyReused(command);
  return replaySecretResult(records, command, cached, index ?? 0, at);
}

/** Caches the result of a command for retries. A refusal is not cached, since it had no effect. */
export function cacheResult(records: Records, command: ShopCommand, result: ShopResult, at: At): void {
  const name = nameOf(command);
  if (name === undefined || result.kind === 'refused') return;
  const cached = isSecret(command)
    ? { name, kind: command.kind, ...subjectOf(command, result) }
    : { name, fingerprint: fingerprintsOf(command, at)[0], result: withoutAddressOf(result) };
  records.put(name, at.index);
  for (const old of cachedResults.add(records, at.index, cached, at.timeMs)) records.delete(old.name);
}

/** Removes one expired result. Returns whether there was one. */
export function removeExpiredResult(records: Records, timeMs: number): boolean {
  const old = cachedResults.takeExpired(records, timeMs);
  if (old === undefined) return false;
  records.delete(old.name);
  return true;
}

function replaySecretResult(
  records: Records,
  command: SecretCommand & Repeatable,
  { userId, sessionId, plain }: CachedSecretResult,
  index: number,
  at: At,
): Applied<ShopResult> {
  if (plain !== undefined) {
    if (command.kind === 'issue-reset')
      replaceResetToken(records, { userId, issuedIndex: index }, command.tokenHash);
    return { result: plain, events: [] };
  }
  const user = readUser(records, userId);
  if (command.kind === 'start-session' || command.kind === 'renew-session') {
    const known = findSession(records, command.tokenHash)?.session;
    if (known !== undefined && known.sessionId !== sessionId) return keyReused(command);
    const isStarted = command.kind === 'start-session' && known === undefined;
    const session = isStarted ? replaceToken(records, { userId, sessionId }, command.tokenHash) : known;
    if (user === undefined || session === undefined)
      return createRefusal('unknown-session', 'the session has ended');
    const expiry = describeExpiryAt('session', session.expiresWallMs, at);
    if (expiry !== undefined) return createRefusal('unknown-session', expiry);
    return { result: { kind: 'session', session, user }, events: [] };
  }
  if (user === undefined) return keyReused(command);
  const isOther =
    command.kind === 'register-user' && (user.name !== command.name || user.email !== command.email);
  return isOther ? keyReused(command) : { result: { kind: 'user', user }, events: [] };
}

/** Returns the ids that a result refers to, and the result itself if it is safe to cache. */
function subjectOf(
  command: SecretCommand,
  result: ShopResult,
): Pick<CachedSecretResult, 'userId' | 'sessionId' | 'plain'> {
  if (result.kind === 'session') return { userId: result.user.userId, sessionId: result.session.sessionId };
  if (result.kind === 'user') return { userId: result.user.userId, sessionId: 0 };
  return { userId: 'userId' in command ? command.userId : 0, sessionId: 0, plain: result };
}

/**
 * Strips the delivery address from a result before caching. Only the order record stores the address, so that no
 * copy remains when the user is deleted.
 */
function withoutAddressOf(result: ShopResult): ShopResult {
  return result.kind === 'order' ? { kind: 'order', order: withoutAddress(result.order) } : result;
}

function withAddress(records: Records, result: ShopResult): ShopResult {
  if (result.kind !== 'order') return result;
  const { address } = readOrder(records, result.order.orderId) ?? {};
  return address === undefined ? result : { kind: 'order', order: { ...result.order, address } };
}

function isSecret(command: ShopCommand): command is SecretCommand & Repeatable {
  return /-(?:user|sessions?|reset|password)$/.test(command.kind);
}

/**
 * Returns the fingerprint (hash) of a command, followed by the one that is stored before cluster version 11.
 * Only the latter depends on field order, so it differs for equal addresses with reordered fields.
 */
function fingerprintsOf(
  { idempotencyKey: _, caller: __, actor: ___, ...command }: ShopCommand,
  { clusterVersion }: At,
): readonly [number, ...number[]] {
  const asWritten = fingerprint(JSON.stringify(command));
  return clusterVersion < SINCE.canonicalFingerprints
    ? [asWritten]
    : [fingerprint(JSON.stringify(command, withSortedFields)), asWritten];
}

function withSortedFields(_: string, value: unknown): unknown {
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).toSorted(([one], [other]) => byteOrder(one, other)));
}

function nameOf({ idempotencyKey, caller = 0 }: Repeatable): string | undefined {
  return idempotencyKey === undefined ? undefined : `k/${orderedKey(caller)}/${idempotencyKey}`;
}

function keyReused({ idempotencyKey }: Repeatable): Refused {
  return createRefusal('key-reused', `the idempotency key ${idempotencyKey} was used for another command`);
}

/**
 * Returns a non-cryptographic hash of a text, below 2^53. The chance of an accidental collision is about one in 10^15.
 * It does not resist deliberate collisions.
 */
function fingerprint(text: string): number {
  let low = 0x811c9dc5;
  let high = text.length;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    low = Math.imul(low ^ code, LOW_FACTOR);
    high = Math.imul(high + code, HIGH_FACTOR);
    high ^= high >>> 15;
  }
  low ^= low >>> 15;
  return (high & 0x1f_ffff) * 0x1_0000_0000 + (low >>> 0);
}
