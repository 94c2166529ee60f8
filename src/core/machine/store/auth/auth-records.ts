/**
 * Records of the state machine `kvorum-auth`, by key:
 * - `mode`: whether permissions are enforced.
 * - `secret`: random bytes with which nodes sign logins. No client can read them.
 * - `earlier-secrets`: those that `rotate-secret` has replaced, newest first.
 * - `version`: cluster version whose built-in roles apply. Absent before version 12.
 * - `last-change`: revision of the last change that may have ended access, or granted it to `anonymous`. Since version 20.
 * - `u<name>`: a user.
 * - `r<name>`: a role.
 * - `t<hash>`: a token, by its SHA-256 hash.
 * - `i<id>`: hash of the token with this id.
 * - `d<log time><hash>`: expiry index of tokens.
 * - `c<name>`: wall clock time, in ms since 1970, up to which the user's certificates are revoked. It outlives the user.
 * - `x<hash>`: the same for a certificate subject whose mapping was deleted, until it is mapped again. Since version 20.
 *
 * Names are stored as UTF-8 bytes.
 */

import { binaryText, displayText, orderedKey, textKey } from '../../../../lib/base/binary-string.ts';
import { isIssuedBefore } from '../../../../lib/base/certificate-revocation.ts';
import { isSystemUser } from '../../../../lib/base/is-system-user.ts';
import type { PasswordHash } from '../../../../lib/base/password-hash.ts';
import { RecordSpace } from '../../../records/record-space.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { DeadlineIndex } from '../../framework/deadline-index.ts';
import type { Permission } from '../../framework/requests.ts';
import { SINCE } from '../../framework/since.ts';
import {
  type AuthMode,
  type AuthToken,
  type AuthUser,
  type CertificateClaims,
  type CertificateStatus,
  EMPTY_SUBJECT_HASH,
  EVERYTHING,
} from './auth-types.ts';
import { BUILT_IN_ROLES, onlyKey, type RoleRecord, SERVICE_ROLE } from './built-in-roles.ts';
import { FIRST_ROLES, LATER_ROLES } from './earlier/wide-roles.ts';
import { PermissionSet } from './permission-set.ts';

export interface UserRecord extends Pick<AuthUser, 'roles' | 'active' | 'createdWallMs'> {
  readonly password?: PasswordHash;
  /** Index of the last command that invalidated all of the user's logins, such as a password change. */
  readonly since: number;
}

export interface TokenRecord extends Omit<AuthToken, 'used'> {
  /** Incarnation of the node that joined with the token. */
  readonly usedBy?: string;
  /** Log time at which the token expires. */
  readonly deadlineMs?: number;
}

export interface EarlierSecret {
  readonly secret: Uint8Array;
  readonly replacedWallMs: number;
}

/** Expiry times of the tokens. An item is the hash of a token. */
export const TOKEN_DEADLINES: DeadlineIndex = new DeadlineIndex('d');

export const userKey = (name: string): string => `u${textKey(name)}`;
export const roleKey = (name: string): string => `r${textKey(name)}`;
export const certificatesKey = (user: string): string => `c${textKey(user)}`;
export const subjectKey = (hash: string): string => `x${hash}`;
/** Returns the name in the key of a user or role. */
export const nameIn = (key: string): string => displayText(key.slice(1));
export const getUser = (records: ReadRecords, name: string): UserRecord | undefined =>
  records.get(userKey(name));
export const getRole = (records: ReadRecords, name: string): RoleRecord | undefined =>
  builtInRoles(records).get(name) ?? records.get(roleKey(name));
export const getToken = (records: ReadRecords, hash: string): TokenRecord | undefined =>
  records.get(`t${hash}`);
export const getSecret = (records: ReadRecords): Uint8Array | undefined => records.get('secret');
export const getEarlierSecrets = (records: ReadRecords): readonly EarlierSecret[] =>
  records.get('earlier-secrets') ?? [];

/** Returns the built-in roles of the cluster's version. */
export function builtInRoles(records: ReadRecords): ReadonlyMap<string, RoleRecord> {
  const version = records.get<number>('version');
  if (version === undefined) return FIRST_ROLES;
  return version < SINCE.narrowRoles ? LATER_ROLES : BUILT_IN_ROLES;
}

/** Returns the user that a certificate authenticates, and whether `end-certificates` or a deletion has revoked it. */
export function certificateStatus(records: ReadRecords, claims: CertificateClaims): CertificateStatus {
  const { subjectHash, commonName, madeMs } = claims;
  const hash = binaryText(subjectHash, 0, subjectHash.length);
  const mapping = hash === EMPTY_SUBJECT_HASH ? undefined : getToken(records, hash);
  if (claims.user === undefined && isIssuedBefore(madeMs, records.get(subjectKey(hash))))
    return { isRevoked: true };
  const user = claims.user ?? (mapping?.certificate === true ? mapping.user : commonName);
  if (user === undefined) return { isRevoked: false };
  return { user, isRevoked: isIssuedBefore(madeMs, records.get(certificatesKey(user))) };
}

export function putToken(records: Records, hash: string, token: TokenRecord): void {
  records.put(`t${hash}`, token);
  records.put(`i${orderedKey(token.id)}`, hash);
  if (token.deadlineMs !== undefined) records.put(TOKEN_DEADLINES.key(token.deadlineMs, hash), 1);
}

export function removeToken(records: Records, hash: string, { id, deadlineMs }: TokenRecord): void {
  records.delete(`t${hash}`);
  records.delete(`i${orderedKey(id)}`);
  if (deadlineMs !== undefined) records.delete(TOKEN_DEADLINES.key(deadlineMs, hash));
}

/** Yields the tokens with ids above `after`, with their hashes. */
export function* tokensAfter(
  records: ReadRecords,
  after: number,
): Generator<readonly [hash: string, token: TokenRecord]> {
  for (const [, hash] of records.range<string>(`i${orderedKey(after + 1)}`, 'j')) {
    const token = getToken(records, hash);
    if (token !== undefined) yield [hash, token];
  }
}

/** The RBAC permissions of all users, derived from the auth records. Valid until any of these records changes. */
export class AuthState {
  readonly mode: AuthMode;
  /**
   * Log time at which the next token expires. Named `ms` because this object also serves as the cached `Deadline` that
   * `deadlineOf` in `run-machine.ts` reads.
   */
  readonly ms: number | undefined;
  readonly #records: ReadRecords;
  readonly #permissions = new Map<string, PermissionSet>();

  constructor(records: ReadRecords) {
    this.mode = records.get<AuthMode>('mode') ?? 'off';
    this.ms = TOKEN_DEADLINES.firstMs(records);
    this.#records = records;
  }

  permissionsOfUser(user: string): PermissionSet {
    if (isSystemUser(user)) return ALL_PERMISSIONS;
    const known = this.#permissions.get(user);
    if (known !== undefined) return known;
    const found = getUser(this.#records, user);
    const permissions =
      found?.active === true
        ? new PermissionSet(permissionsWithRoles(this.#records, user, found.roles))
        : NO_PERMISSIONS;
    this.#permissions.set(user, permissions);
    return permissions;
  }

  permissionSetFor(roles: readonly string[]): PermissionSet {
    return new PermissionSet(permissionsOfRoles(this.#records, roles));
  }
}

const NO_PERMISSIONS: PermissionSet = new PermissionSet([]);
const ALL_PERMISSIONS: PermissionSet = new PermissionSet([{ machine: EVERYTHING, may: 'own', from: '' }]);

/** Returns the given roles and all roles that they include, transitively. */
export function rolesWithin(records: ReadRecords, roles: readonly string[]): ReadonlySet<string> {
  const names = new Set(roles);
  // The loop also visits the names that it adds.
  for (const name of names) for (const included of getRole(records, name)?.roles ?? []) names.add(included);
  return names;
}

/** Returns the permissions of the given roles, including inherited permissions. */
export function permissionsOfRoles(records: ReadRecords, roles: readonly string[]): readonly Permission[] {
  return [...rolesWithin(records, roles)].flatMap((name) => getRole(records, name)?.rights ?? []);
}

/** Returns the permissions that a user has through these roles. With the role `service`, it may register its own name. */
export function permissionsWithRoles(
  records: ReadRecords,
  user: string,
  roles: readonly string[],
): readonly Permission[] {
  const permissions = permissionsOfRoles(records, roles);
  if (!rolesWithin(records, roles).has(SERVICE_ROLE)) return permissions;
  return [...permissions, onlyKey('registry', 'write', textKey(user))];
}

/** Returns a description of a user or role that has the role; undefined if there is none. */
export function holderOf(records: ReadRecords, role: string): string | undefined {
  for (const [key, user] of records.range<UserRecord>('u', 'v'))
    if (user.roles.includes(role)) return `the user ${nameIn(key)}`;
  for (const [key, other] of records.range<RoleRecord>('r', 's'))
    if (other.roles.includes(role)) return `the role ${nameIn(key)}`;
  return undefined;
}

/** Returns the permissions in the records, cached until a record changes. */
export function readAuth(records: ReadRecords): AuthState {
  if (!(records instanceof RecordSpace)) return new AuthState(records);
  if (records.derived instanceof AuthState) return records.derived;
  const state = new AuthState(records);
  records.derived = state;
  return state;
}
