import { unreachable } from '../../../../lib/base/assert.ts';
import { binaryText, textKey } from '../../../../lib/base/binary-string.ts';
import { SECOND_MS } from '../../../../lib/base/time-units.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import { defineBuiltInMachine, type MachineOf } from '../../framework/built-in-machine.ts';
import { describeExpiryAt } from '../../framework/credential-expiry.ts';
import { expireRecordsMax } from '../../framework/limits.ts';
import type { Applied, At, MachineEvent } from '../../framework/machine.ts';
import type { OfKind, Permission } from '../../framework/requests.ts';
import { SINCE } from '../../framework/since.ts';
import * as limits from './auth-limits.ts';
import { queryAuth } from './auth-query.ts';
import * as table from './auth-records.ts';
import type { TokenRecord, UserRecord } from './auth-records.ts';
import { AUTH, AUTH_REQUESTS } from './auth-requests.ts';
import {
  ANONYMOUS,
  type AuthCommand,
  type AuthRefusal,
  type AuthResult,
  CLUSTER,
  EMPTY_SUBJECT_HASH,
} from './auth-types.ts';
import { BUILT_IN_ROLES } from './built-in-roles.ts';
import { keepRegistrations } from './keep-registrations.ts';
import { formatPermission } from './permission-names.ts';

type CommandOf<Kind extends AuthCommand['kind']> = OfKind<AuthCommand, Kind>;

/**
 * The state machine `kvorum-auth` stores the RBAC data: who may do what. Nodes and the other machines authorize
 * requests against its records (see `authorize.ts`). It stores only hashes of passwords and tokens.
 */
export const auth: MachineOf<typeof AUTH_REQUESTS> = defineBuiltInMachine(AUTH_REQUESTS, {
  apply: (records, command, at) => {
    const applied = applyAuth(records, command, at);
    if (applied.refused === true) return applied;
    if (applied.events.length > 0 && !onlyGrants(command)) recordChange(records, at);
    return isLockedOut(records) ? NOBODY_LEFT : applied;
  },
  query: queryAuth,
  expire,
  nextDeadlineMs: (records) => table.TOKEN_DEADLINES.firstMs(records),
  mayGrow: () => false,
  upgrade: (records, before, { clusterVersion }) => {
    if (clusterVersion >= SINCE.extendedRoles) records.put('version', clusterVersion);
    if (before < SINCE.narrowRoles && clusterVersion >= SINCE.narrowRoles) keepRegistrations(records);
  },
});

const NOBODY_LEFT = createRefusal(
  'nobody-left',
  'afterwards nobody could administer the cluster: first give a user with a password or a token the role `admin`',
);

function applyAuth(records: Records, command: AuthCommand, at: At): Applied<AuthResult> {
  switch (command.kind) {
    case 'put-user':
      return putUser(records, command, at);
    case 'delete-user':
      return deleteUser(records, command.name, at);
    case 'put-role':
      return putRole(records, command, at);
    case 'extend-role':
    case 'narrow-role':
      return changeRole(records, command, at);
    case 'delete-role':
      return deleteRole(records, command.name);
    case 'grant':
    case 'revoke':
      return changeRoles(records, command);
    case 'add-token':
      return addToken(records, command, at);
    case 'end-token':
      return endToken(records, command.id, at);
    case 'end-certificates':
      revokeCertificates(records, command.user, at.wallMs, at);
      return done('user', command.user);
    case 'use-token':
      return useToken(records, command, at);
    case 'rotate-secret':
      return rotateSecret(records, command.secret, at);
    case 'set-mode':
      return setMode(records, command);
    default:
      return unreachable(command);
  }
}

function setMode(records: Records, { mode, secret }: CommandOf<'set-mode'>): Applied<AuthResult> {
  const isTurnedOn = mode === 'on' && table.readAuth(records).mode !== 'on';
  // Replaces the secret when enforcement is turned on: until then, anyone could have set it to forge logins later.
  if (isTurnedOn && secret !== undefined) records.put('secret', secret);
  else setSecretIfMissing(records, secret);
  // Without a secret, no password or operator token would be accepted.
  if (mode === 'on' && table.getSecret(records) === undefined)
    return createRefusal('no-secret', 'nodes could not check any login: add `secret`, 32 random bytes');
  records.put('mode', mode);
  return done('mode', mode);
}

function rotateSecret(records: Records, next: Uint8Array, { wallMs }: At): Applied<AuthResult> {
  const secret = table.getSecret(records);
  const older = table.getEarlierSecrets(records).slice(0, limits.EARLIER_SECRETS_MAX - 1);
  if (secret !== undefined) records.put('earlier-secrets', [{ secret, replacedWallMs: wallMs }, ...older]);
  records.put('secret', next);
  return done('secret', CLUSTER);
}

function putUser(
  records: Records,
  { name, roles, password, active, isNew, secret }: CommandOf<'put-user'>,
  at: At,
): Applied<AuthResult> {
  const before = table.getUser(records, name);
  if (before !== undefined && isNew === true)
    return createRefusal('user-exists', `there is a user ${name} already`);
  if (before === undefined && isNew === false) return unknownUser(name);
  if (before === undefined && countOf(at, 'u') >= limits.USERS_MAX) return tooMany(limits.USERS_MAX, 'users');
  const unknown = roles?.find((role) => table.getRole(records, role) === undefined);
  if (unknown !== undefined) return createRefusal('unknown-role', `there is no role ${unknown}`);
  setSecretIfMissing(records, secret);
  const { password: former, ...existing } = before ?? {
    roles: [],
    active: true,
    since: 0,
    createdWallMs: at.wallMs,
  };
  const present = password === undefined ? former : (password ?? undefined);
  const user: UserRecord = {
    roles: roles ?? existing.roles,
    active: active ?? existing.active,
    // Moving `since` to this entry invalidates all of the user's earlier logins.
    since: before === undefined || password !== undefined || active === false ? at.index : existing.since,
    createdWallMs: existing.createdWallMs,
    ...(present !== undefined && { password: present }),
  };
  records.put(table.userKey(name), user);
  return done('user', name);
}

function deleteUser(records: Records, name: string, at: At): Applied<AuthResult> {
  if (table.getUser(records, name) === undefined) return unknownUser(name);
  records.delete(table.userKey(name));
  // Revokes the certificates, since a later user with this name may be a different person. A certificate states its
  // issue time in whole seconds, so the revocation must reach the end of the current second.
  const revokedWallMs = at.wallMs + (at.clusterVersion >= SINCE.sameSecondRevocation ? SECOND_MS : 0);
  if (at.clusterVersion >= SINCE.certificateRevocation) revokeCertificates(records, name, revokedWallMs, at);
  const tokens = [...table.tokensAfter(AppliedAt.space(at, AUTH), 0)];
  for (const [hash, token] of tokens) if (token.user === name) deleteToken(records, hash, token, at);
  return done('user', name);
}

/** Revokes a user's certificates up to a wall-clock time. It never shortens an earlier revocation. */
function revokeCertificates(records: Records, user: string, wallMs: number, at: At): void {
  const key = table.certificatesKey(user);
  const earlierMs = at.clusterVersion >= SINCE.sameSecondRevocation ? records.get<number>(key) : undefined;
  records.put(key, Math.max(wallMs, earlierMs ?? wallMs));
}

function putRole(
  records: Records,
  { name, rights, roles = [], isNew }: CommandOf<'put-role'>,
  at: At,
): Applied<AuthResult> {
  if (BUILT_IN_ROLES.has(name)) return builtInRoleRefusal(name);
  const before = table.getRole(records, name);
  if (before !== undefined && isNew === true)
    return createRefusal('role-exists', `there is a role ${name} already`);
  if (before === undefined && isNew === false)
    return createRefusal('unknown-role', `there is no role ${name}`);
  if (before === undefined && countOf(at, 'r') >= limits.ROLES_MAX) return tooMany(limits.ROLES_MAX, 'roles');
  const unknown = roles.find((role) => role !== name && table.getRole(records, role) === undefined);
  if (unknown !== undefined) return createRefusal('unknown-role', `there is no role ${unknown}`);
  if (table.rolesWithin(records, roles).has(name))
    return createRefusal('role-cycle', `the role ${name} would include itself`);
  records.put(table.roleKey(name), { rights, roles });
  return done('role', name);
}

function changeRole(
  records: Records,
  { kind, name, rights, roles = [] }: CommandOf<'extend-role' | 'narrow-role'>,
  at: At,
): Applied<AuthResult> {
  if (BUILT_IN_ROLES.has(name)) return builtInRoleRefusal(name);
  const before = table.getRole(records, name);
  if (before === undefined) return createRefusal('unknown-role', `there is no role ${name}`);
  const permissions = new Map(before.rights.map((each) => [identify(each), each]));
  const included = new Set(before.roles);
  if (kind === 'extend-role') {
    for (const each of rights) permissions.set(identify(each), each);
    for (const role of roles) included.add(role);
  } else {
    // Without a refusal, the caller would believe that a part of a wider permission has been revoked.
    const [absent] = [
      ...rights
        .filter((each) => !permissions.has(identify(each)))
        .map((each) => `${each.may} ${formatPermission(each)}`),
      ...roles.filter((role) => !included.has(role)).map((role) => `include ${role}`),
    ];
    if (absent !== undefined)
      return createRefusal('unknown-permission', `the role ${name} has no entry \`${absent}\``);
    for (const each of rights) permissions.delete(identify(each));
    for (const role of roles) included.delete(role);
  }
  if (permissions.size > limits.PERMISSIONS_EACH_MAX || included.size > limits.ROLES_EACH_MAX)
    return createRefusal(
      'too-many',
      `a role has at most ${limits.PERMISSIONS_EACH_MAX} permissions and ${limits.ROLES_EACH_MAX} roles`,
    );
  return putRole(
    records,
    { kind: 'put-role', name, rights: [...permissions.values()], roles: [...included] },
    at,
  );
}

/** Returns a text that is equal for equal permissions. */
function identify({ machine, may, from, to }: Permission): string {
  return JSON.stringify([machine, may, from, to]);
}

function deleteRole(records: Records, name: string): Applied<AuthResult> {
  if (BUILT_IN_ROLES.has(name)) return builtInRoleRefusal(name);
  if (table.getRole(records, name) === undefined)
    return createRefusal('unknown-role', `there is no role ${name}`);
  const holder = table.holderOf(records, name);
  if (holder !== undefined)
    return createRefusal('role-used', `${holder} has the role ${name}: take it away first`);
  records.delete(table.roleKey(name));
  return done('role', name);
}

function changeRoles(
  records: Records,
  { kind, user: name, role }: CommandOf<'grant' | 'revoke'>,
): Applied<AuthResult> {
  const user = table.getUser(records, name);
  if (user === undefined) return unknownUser(name);
  if (table.getRole(records, role) === undefined)
    return createRefusal('unknown-role', `there is no role ${role}`);
  const others = user.roles.filter((each) => each !== role);
  records.put(table.userKey(name), { ...user, roles: kind === 'grant' ? [...others, role] : others });
  return done('user', name);
}

function addToken(
  records: Records,
  { user, hash, label, ttlMs, joins, certificate }: CommandOf<'add-token'>,
  at: At,
): Applied<AuthResult> {
  if (table.getUser(records, user) === undefined && joins !== true) return unknownUser(user);
  if (countOf(at, 't') >= limits.TOKENS_MAX) return tooMany(limits.TOKENS_MAX, 'tokens');
  const key = binaryText(hash, 0, hash.length);
  if (table.getToken(records, key) !== undefined)
    return createRefusal('token-exists', 'the store has this token already');
  const token: TokenRecord = {
    id: AppliedAt.id(at),
    user,
    createdWallMs: at.wallMs,
    ...(label !== undefined && { label }),
    ...(joins === true && { joins }),
    ...(certificate === true && { certificate }),
    ...(ttlMs !== undefined && { deadlineMs: at.timeMs + ttlMs, endsWallMs: at.wallMs + ttlMs }),
  };
  table.putToken(records, key, token);
  if (certificate === true && at.clusterVersion >= SINCE.deletedCertificates)
    records.delete(table.subjectKey(key));
  return { result: { kind: 'token', id: token.id }, events: [eventOf('token', String(token.id))] };
}

function endToken(records: Records, id: number, at: At): Applied<AuthResult> {
  const [found] = table.tokensAfter(records, id - 1);
  const [hash, token] = found ?? [];
  if (hash === undefined || token?.id !== id)
    return createRefusal('unknown-token', `there is no token ${id}`);
  deleteToken(records, hash, token, at);
  return done('token', String(id));
}

/** Deletes a token or a mapping. Certificates that were refused because of their user stay refused. */
function deleteToken(records: Records, hash: string, token: TokenRecord, at: At): void {
  table.removeToken(records, hash, token);
  if (
    token.certificate !== true ||
    hash === EMPTY_SUBJECT_HASH ||
    at.clusterVersion < SINCE.deletedCertificates
  )
    return;
  const isActive = table.getUser(records, token.user)?.active === true;
  const revokedMs = isActive
    ? records.get<number>(table.certificatesKey(token.user))
    : Number.MAX_SAFE_INTEGER;
  if (revokedMs !== undefined) records.put(table.subjectKey(hash), revokedMs);
}

/** Marks a join token as used. The token is kept until it expires, so that the node can retry after a lost response. */
function useToken(
  records: Records,
  { hash: bytes, by }: CommandOf<'use-token'>,
  at: At,
): Applied<AuthResult> {
  const hash = binaryText(bytes, 0, bytes.length);
  const token = table.getToken(records, hash);
  if (token?.joins !== true)
    return createRefusal('unknown-token', 'the token has ended, was taken back, or is not of this cluster');
  const expiry = describeExpiryAt('token', token.endsWallMs, at);
  if (expiry !== undefined) return createRefusal('unknown-token', expiry);
  if (token.usedBy !== undefined && token.usedBy !== by)
    return createRefusal('token-used', 'another node has joined with this token: each one needs its own');
  table.putToken(records, hash, { ...token, usedBy: by });
  return done('token', String(token.id));
}

function expire(records: Records, at: At): readonly MachineEvent[] {
  return table.TOKEN_DEADLINES.due(records, at.timeMs, expireRecordsMax(at)).flatMap((hash) => {
    const token = table.getToken(records, hash);
    if (token === undefined) return [];
    deleteToken(records, hash, token, at);
    recordChange(records, at);
    return [eventOf('token', String(token.id))];
  });
}

/** Whether a command can end no access, so that servers need not check their cached grants again. */
function onlyGrants(command: AuthCommand): boolean {
  if (command.kind === 'add-token') return command.certificate !== true;
  // Agents save what anonymous callers may see, so they must also learn of grants to the anonymous user.
  if (command.kind === 'grant') return command.user !== ANONYMOUS;
  return 'isNew' in command && command.isNew && command.name !== ANONYMOUS;
}

function recordChange(records: Records, { clusterVersion, revision }: At): void {
  if (clusterVersion >= SINCE.accessChanges) records.put('last-change', revision);
}

function setSecretIfMissing(records: Records, secret: Uint8Array | undefined): void {
  if (secret !== undefined && table.getSecret(records) === undefined) records.put('secret', secret);
}

/** Returns whether permissions are enforced but no user is left who can change them. */
function isLockedOut(records: ReadRecords): boolean {
  if (records.get('mode') !== 'on') return false;
  const state = new table.AuthState(records);
  const isAdmin = new Map<string, boolean>();
  const administers = (role: string): boolean => {
    const known = isAdmin.get(role) ?? state.permissionSetFor([role]).hasKey(CLUSTER, 'write', AUTH);
    isAdmin.set(role, known);
    return known;
  };
  const withTokens = new Set<string>();
  for (const [, token] of table.tokensAfter(records, 0))
    if (token.joins !== true && token.deadlineMs === undefined) withTokens.add(token.user);
  for (const [key, user] of records.range<UserRecord>('u', 'v')) {
    const name = table.nameIn(key);
    const comesIn = user.password !== undefined || withTokens.has(name);
    if (name !== ANONYMOUS && user.active && comesIn && user.roles.some(administers)) return false;
  }
  return true;
}

function countOf(at: At, letter: 'u' | 'r' | 't'): number {
  const next = String.fromCharCode(letter.charCodeAt(0) + 1);
  return AppliedAt.space(at, AUTH).count(letter, next);
}

function eventOf(kind: string, key: string): MachineEvent {
  return { kind, key: textKey(key), value: null };
}

function done(kind: string, key: string): Applied<AuthResult> {
  return { result: { kind: 'done' }, events: [eventOf(kind, key)] };
}

function createRefusal(reason: AuthRefusal, message: string): Applied<AuthResult> {
  return { result: { kind: 'refused', reason, message }, events: [], refused: true };
}

function unknownUser(name: string): Applied<AuthResult> {
  return createRefusal('unknown-user', `there is no user ${name}`);
}

function builtInRoleRefusal(name: string): Applied<AuthResult> {
  return createRefusal('role-fixed', `the role ${name} is the same in every store`);
}

function tooMany(max: number, what: string): Applied<AuthResult> {
  return createRefusal('too-many', `a store has at most ${max} ${what}`);
}
