/**
 * Idempotency keys. When a command has an idempotency key, its result is cached for retries:
 * - `k/<caller>/<key>` stores the log index of the command.
 * - `kq/<index>` stores the command's result. These records expire by age.
 */

import { binaryText, byteOrder, orderedKey } from '../../../../lib/base/binary-string.ts';
import { equalBytes } from '../../../../lib/base/equal-bytes.ts';
import { isRecord } from '../../../../lib/base/is-object.ts';
import type { PasswordHash } from '../../../../lib/base/password-hash.ts';
import type { Records } from '../../../records/records.ts';
import { describeExpiryAt } from '../../framework/credential-expiry.ts';
import type { Applied, At } from '../../framework/machine.ts';
import type { WithKind } from '../../framework/requests.ts';
import { SINCE } from '../../framework/since.ts';
import { ExpiringList } from './expiring-list.ts';
import { withMeta, withoutMeta } from './meta.ts';
import { readOrder } from './order-records.ts';
import { withoutPersonalData } from './orders.ts';
import { readProduct } from './products.ts';
import { createRefusal, type Refused } from './refusal.ts';
import { IDEMPOTENCY_BYTES_MAX, IDEMPOTENCY_TTL_MS } from './shop-limits.ts';
import type {
  OnBehalf,
  Repeatable,
  SessionCommand,
  ShopCommand,
  ShopResult,
  User,
  UserCommand,
} from './shop-types.ts';
import { getUser, type UserRecord, withoutHash } from './user-records.ts';
import { addResetToken, addSessionToken, findSession } from './user-sessions.ts';

/** Commands for users and sessions. They contain secrets and personal data, so the cache holds only IDs and a fingerprint. */
type SecretCommand = UserCommand | SessionCommand;

interface CachedSecretResult {
  readonly name: string;
  readonly kind: SecretCommand['kind'];
  readonly userId: number;
  readonly sessionId: number;
  /** The result, cached only if it contains nothing but ids, numbers and times. */
  readonly plain?: ShopResult;
  /** See `secretFingerprintOf`. Absent before cluster version 23. */
  readonly fingerprint?: number;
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
    return { result: fromCachedResult(records, cached.result), events: [] };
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
    ? {
        name,
        kind: command.kind,
        ...subjectOf(command, result),
        ...(at.clusterVersion >= SINCE.exactReplays && { fingerprint: secretFingerprintOf(command, at) }),
      }
    : { name, fingerprint: fingerprintsOf(command, at)[0], result: toCachedResult(result) };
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
  { userId, sessionId, plain, fingerprint: known }: CachedSecretResult,
  index: number,
  at: At,
): Applied<ShopResult> {
  const isExact = at.clusterVersion >= SINCE.exactReplays;
  if (known !== undefined && known !== secretFingerprintOf(command, at)) return keyReused(command);
  if (plain !== undefined) {
    const isValid =
      command.kind !== 'issue-reset' ||
      addResetToken(records, { userId, issuedIndex: index }, command.tokenHash, at);
    if (!isValid && isExact) return createRefusal('unknown-token', 'the token was used, or is too old');
    return { result: plain, events: [] };
  }
  const record = getUser(records, userId);
  if (command.kind === 'start-session' || command.kind === 'renew-session') {
    const found = findSession(records, command.tokenHash)?.session;
    if (found !== undefined && found.sessionId !== sessionId) return keyReused(command);
    const isStarted = command.kind === 'start-session' && found === undefined;
    const session = isStarted
      ? addSessionToken(records, { userId, sessionId }, command.tokenHash, at)
      : found;
    if (record === undefined || session === undefined)
      return createRefusal('unknown-session', 'the session has ended');
    const expiry = describeExpiryAt('session', session.expiresWallMs, at);
    if (expiry !== undefined) return createRefusal('unknown-session', expiry);
    return { result: { kind: 'session', session, user: withoutHash(record) }, events: [] };
  }
  if (record === undefined) return keyReused(command);
  if (command.kind === 'register-user' && (record.name !== command.name || record.email !== command.email))
    return keyReused(command);
  // A result from before cluster version 23 has no fingerprint, so only the user's record shows what was done.
  if (isExact && known === undefined && !hasTakenEffect(command, record)) return keyReused(command);
  const password = isExact && 'passwordHash' in command ? command.passwordHash : undefined;
  return replayUser(command, record, password);
}

/** Returns the user, unless the repeated password is known to differ. Only hashes with the same salt can be compared. */
function replayUser(
  command: Repeatable,
  record: UserRecord,
  password: PasswordHash | undefined,
): Applied<ShopResult> {
  const user = withoutHash(record);
  const { hash, ...parameters } = record.passwordHash;
  if (password === undefined || equalBytes(password.hash, hash))
    return { result: { kind: 'user', user }, events: [] };
  if (equalBytes(password.salt, parameters.salt)) return keyReused(command);
  return { result: { kind: 'user', user, rehash: { ...parameters, bytes: hash.length } }, events: [] };
}

/** Whether a user has every value that a command sets, apart from the password. */
function hasTakenEffect(command: SecretCommand, user: User): boolean {
  if (command.kind !== 'register-user' && command.kind !== 'update-user') return true;
  const { name = user.name, email = user.email, displayName, meta } = command;
  const role = 'role' in command ? command.role : undefined;
  return (
    name === user.name &&
    email === user.email &&
    (displayName === undefined || displayName === (user.displayName ?? '')) &&
    (role === undefined || role === (user.role ?? 'customer')) &&
    meta === undefined
  );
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
 * Strips the delivery address and `meta` from a result before caching. Only the record stores them, so that no copy
 * remains when they are deleted.
 */
function toCachedResult(result: ShopResult): ShopResult {
  if (result.kind === 'product') return { kind: 'product', product: withoutMeta(result.product) };
  return result.kind === 'order' ? { kind: 'order', order: withoutPersonalData(result.order) } : result;
}

/** Adds the record's current address and `meta` to a cached result. */
function fromCachedResult(records: Records, result: ShopResult): ShopResult {
  if (result.kind === 'product')
    return {
      kind: 'product',
      product: withMeta(result.product, readProduct(records, result.product.productId)?.meta),
    };
  if (result.kind !== 'order') return result;
  const { address, meta } = readOrder(records, result.order.orderId) ?? {};
  return {
    kind: 'order',
    order: withMeta(address === undefined ? result.order : { ...result.order, address }, meta),
  };
}

function isSecret(command: ShopCommand): command is SecretCommand & Repeatable {
  return /-(?:user|sessions?|reset|password)$/.test(command.kind);
}

/**
 * Returns the fingerprint (hash) of a command, followed by the one that is stored before cluster version 11.
 * Only the latter depends on field order, so it differs for equal addresses with reordered fields.
 */
function fingerprintsOf(
  { idempotencyKey: _, caller: __, actor: ___, ...command }: WithKind & Repeatable & OnBehalf,
  { clusterVersion }: At,
): readonly [number, ...number[]] {
  const asWritten = fingerprint(JSON.stringify(command));
  return clusterVersion < SINCE.canonicalFingerprints
    ? [asWritten]
    : [fingerprint(JSON.stringify(command, withSortedFields)), asWritten];
}

/**
 * Returns the fingerprint of a command without the parts that differ in each repeat: a password's salted hash, and a
 * token that the command issues. It covers whether a password is set, and a token that the command presents.
 */
function secretFingerprintOf(command: SecretCommand, at: At): number {
  const isIssuing = command.kind === 'start-session' || command.kind === 'issue-reset';
  const presented = 'tokenHash' in command && !isIssuing ? command.tokenHash : new Uint8Array();
  const secrets = {
    passwordHash: 'passwordHash' in command,
    tokenHash: binaryText(presented, 0, presented.length),
  };
  return fingerprintsOf({ ...command, ...secrets }, at)[0];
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
