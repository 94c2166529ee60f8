/** A site whose file has `admin-password-file` runs with authentication. Each host sees to that when it loads the file. */

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { AuthReply, RolePermissions } from '../../src/client/auth/auth-client.ts';
import { parsePermissionText } from '../../src/client/auth/permission-text.ts';
import type { Client } from '../../src/client/client.ts';
import type { CallOptions } from '../../src/client/options.ts';
import { ADMIN, ANONYMOUS, AUTH_REQUESTS } from '../../src/core/machine/store/auth/auth-requests.ts';
import { errorMessage, StoreError } from '../../src/lib/base/errors.ts';
import type { SettingsIssue } from '../../src/lib/config/settings-error.ts';
import { systemCode } from '../../src/lib/files/disk-error.ts';
import { firstLine } from '../../src/lib/files/first-line.ts';
import { ETCD_USER, SITE_USER } from './host-certificates.ts';
import { isEtcdUser } from './plan-certificates.ts';
import type { SiteFile } from './site-file.ts';
import type { TopFields } from './site-hosts.ts';
import { LOGIN_COLLECTIONS, serviceRole, serviceRoleName, SITE_ROLE } from './site-roles.ts';
import { isWorldReadable, worldReadableWarning } from './site-variables.ts';
import type { PlannedProgram } from './supervised-program.ts';

export const PASSWORD_FIELD = 'admin-password-file';
/** The first administrator of a site. */
export const ADMIN_USER = 'operator';
/** Name of the file with that user's password, as `kvorum init` generates it. */
export const PASSWORD_FILE: string = `${ADMIN_USER}.password`;
/** Names that no service's user may have. The role of a user `kvorum` would cover Kvorum's own keys and locks. */
const RESERVED_USERS: readonly string[] = [ADMIN_USER, ANONYMOUS, 'kvorum'];

/** What a host needs to set up authentication. */
export interface SiteAuthentication {
  readonly adminPassword: string;
  /** The names of this host's services, by their users. */
  readonly services: ReadonlyMap<string, readonly string[]>;
  /** The users of the services that ask for the collections of better-auth. */
  readonly loginUsers: readonly string[];
  /** Whether a process of this host runs as `ETCD_USER`. */
  readonly needsEtcdUser: boolean;
}

interface PlannedUsers {
  readonly users: SiteAuthentication['services'];
  readonly programs: readonly PlannedProgram[];
  readonly issues: SettingsIssue[];
}

/** Reads what a host needs to set up authentication; undefined if the file does not ask for it, or has an issue. */
export function planAuthentication(
  site: SiteFile,
  top: TopFields,
  { users, programs, issues }: PlannedUsers,
): SiteAuthentication | undefined {
  const adminPassword = readAdminPassword(site, top, issues);
  if (adminPassword === undefined) return undefined;
  for (const user of RESERVED_USERS)
    for (const name of users.get(user) ?? [])
      issues.push({
        path: ['services', name],
        detail: `needs another \`cluster-user\`, since the user ${user} is reserved`,
      });
  const asking = programs
    .filter(({ access }) => access?.grants.includes('better-auth') === true)
    .map(({ name }) => name);
  const loginUsers = [...users]
    .filter(([, names]) => names.some((name) => asking.includes(name)))
    .map(([user]) => user);
  return { adminPassword, services: users, loginUsers, needsEtcdUser: programs.some(isEtcdUser) };
}

function readAdminPassword(site: SiteFile, top: TopFields, issues: SettingsIssue[]): string | undefined {
  const field = top.get(PASSWORD_FIELD);
  if (field === undefined) return undefined;
  const addIssue = (detail: string, code?: string): undefined =>
    void issues.push({ path: [field.name], detail, code });
  if (!top.has('ca-key'))
    return addIssue('needs the top-level field `ca-key`, for the certificates of the processes');
  const path = resolve(site.directory, String(field.value));
  try {
    if (isWorldReadable(path)) return addIssue(worldReadableWarning(path));
    return firstLine(readFileSync(path)) || addIssue('names a file whose first line is empty, or not UTF-8');
  } catch (error) {
    return addIssue(`cannot be read: ${errorMessage(error)}`, systemCode(error));
  }
}

/**
 * Creates the users that this host's processes lack, and enables authentication. An existing role only gains what its
 * service asks for, and no existing user changes. So all hosts may run this at once, and an administrator's grants stay.
 *
 * @param client - has every permission
 * @throws StoreError
 */
export async function setUpAuthentication(
  client: Client,
  { adminPassword, services, loginUsers, needsEtcdUser }: SiteAuthentication,
  signal: AbortSignal,
): Promise<void> {
  const { auth } = client;
  // The nodes may only just have been started.
  const call = { timeoutMs: Infinity, signal };
  const addUser = async (user: string, role: string, permissions: RolePermissions): Promise<void> => {
    const isNew = (await auth.user(user, call)) === undefined;
    if (isNew) checkAdded(await auth.addRole(role, permissions, call));
    // A new user must have all of its permissions before its service can act as it.
    if (role === serviceRoleName(user) && loginUsers.includes(user)) await grantLogins(client, role, call);
    if (isNew) checkAdded(await auth.addUser(user, { roles: [role] }, call));
  };
  await addUser(SITE_USER, SITE_USER, SITE_ROLE);
  if (needsEtcdUser) await addEtcdUser(client, call);
  for (const [user, names] of services) await addUser(user, serviceRoleName(user), serviceRole(user, names));
  if ((await auth.mode(call)) === 'on') return;
  checkAdded(await auth.addUser(ADMIN_USER, { roles: [ADMIN], password: adminPassword }, call));
  checkAdded(await client.auth.setMode('on', call));
}

/** Creates `ETCD_USER`, unless it exists. A server may act for a user only if it could grant all roles of that user. */
export async function addEtcdUser({ auth }: Client, call: CallOptions): Promise<void> {
  checkAdded(await auth.addUser(ETCD_USER, { roles: [ADMIN] }, call));
}

/** Adds the collections of better-auth to a role. A user that an administrator has created has no such role. */
async function grantLogins(client: Client, name: string, call: CallOptions): Promise<void> {
  const permissions = (['read', 'write'] as const).map((may) => parsePermissionText(may, LOGIN_COLLECTIONS));
  const { result } = await client
    .machine(AUTH_REQUESTS)
    .command({ kind: 'extend-role', name, rights: permissions }, call);
  if (result.kind === 'refused' && result.reason !== 'unknown-role')
    throw new StoreError('BAD_REQUEST', result.message);
}

/** Accepts that another host was faster. */
function checkAdded(reply: AuthReply<'done'>): void {
  if (reply.kind === 'refused' && reply.reason !== 'user-exists' && reply.reason !== 'role-exists')
    throw new StoreError('BAD_REQUEST', reply.message);
}
