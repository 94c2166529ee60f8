/**
 * User records. `u/<id>` stores a user with the password hash. `un/<name in lower case>` and `ue/<email>` store the id
 * of the user with that name or email address. `ud` stores the revision at which a user was last deleted.
 */

import { orderedKey, textKey } from '../../../../lib/base/binary-string.ts';
import type { PasswordHash } from '../../../../lib/base/password-hash.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import type { At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import type { User } from './shop-types.ts';

export interface UserRecord extends User {
  readonly passwordHash: PasswordHash;
  /** Log index of the command that set the password. Absent if that command predates cluster version 6. */
  readonly passwordIndex?: number;
}

/** Reads a user with the password hash; undefined if there is none with this id. */
export function getUser(records: ReadRecords, userId: number): UserRecord | undefined {
  return records.get(userKey(userId));
}

/** Finds a user by name or email address, regardless of case. */
export function findUserRecord(records: ReadRecords, name: string): UserRecord | undefined {
  const isAddress = name.includes('@');
  // User names contain only printable ASCII. Other characters could make the record key invalid.
  if (!isAddress && !/^[\x21-\x7e]+$/.test(name)) return undefined;
  const userId = records.get<number>(isAddress ? emailKey(name) : nameKey(name));
  return userId === undefined ? undefined : getUser(records, userId);
}

/** Yields all users with ids above `after`, without their password fields. */
export function* usersAfter(records: ReadRecords, after: number): Generator<User> {
  for (const [, user] of records.range<UserRecord>(userKey(after + 1), 'u0')) yield withoutHash(user);
}

/** Id of the user who has this name. */
export function ownerOfName(records: ReadRecords, name: string): number | undefined {
  return records.get(nameKey(name));
}

/** Id of the user who has this email address. */
export function ownerOfEmail(records: ReadRecords, email: string): number | undefined {
  return records.get(emailKey(email));
}

/** Adds or replaces a user. Returns it with the revision of the change. */
export function putUser(
  records: Records,
  before: UserRecord | undefined,
  after: UserRecord,
  at: At,
): UserRecord {
  if (before !== undefined) removeNames(records, before);
  const user = at.clusterVersion < SINCE.shopRevisions ? after : { ...after, modRevision: at.revision };
  records.put(userKey(user.userId), user);
  records.put(nameKey(user.name), user.userId);
  records.put(emailKey(user.email), user.userId);
  return user;
}

export function removeUser(records: Records, user: UserRecord): void {
  removeNames(records, user);
  records.delete(userKey(user.userId));
}

/** Returns the revision at which a user was last deleted; 0 if none has been since cluster version 13. */
export function readLastUserDeletion(records: ReadRecords): number {
  return records.get<number>('ud') ?? 0;
}

export function putLastUserDeletion(records: Records, revision: number): void {
  records.put('ud', revision);
}

/** Returns a user without the password fields, safe to expose. */
export function withoutHash({ passwordHash: _, passwordIndex: __, ...user }: UserRecord): User {
  return user;
}

function removeNames(records: Records, { name, email }: UserRecord): void {
  records.delete(nameKey(name));
  records.delete(emailKey(email));
}

function userKey(userId: number): string {
  return `u/${orderedKey(userId)}`;
}

function nameKey(name: string): string {
  return `un/${name.toLowerCase()}`;
}

/**
 * Returns the index key of an email address. Lowercases only ASCII letters, because Node.js versions lowercase other
 * letters differently. Non-ASCII letters in the address are already lower case.
 */
function emailKey(email: string): string {
  return `ue/${textKey(email.replace(/[A-Z]+/g, (letters) => letters.toLowerCase()))}`;
}
