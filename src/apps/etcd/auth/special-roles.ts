/** The roles that etcd's procedure for enabling authentication creates. */

import type { ListedRole } from '../../../client/auth/auth-client.ts';
import { ADMIN } from '../../../core/machine/store/auth/auth-requests.ts';
import type { CallContext } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import { throwIfRefused } from './auth-refusals.ts';

/** Name of etcd's administrator, and of the role that may do everything. Here that role includes `admin`. */
export const ROOT = 'root';
/**
 * The role that `AuthEnable` creates and `AuthDisable` deletes. It allows reading what etcd shows without a login.
 * `anonymous` has it if an etcd-compatible server has no user of its own.
 */
export const PUBLIC_ROLE = 'etcd-public';

/**
 * Adds the role `root`. Granting it may have created it already, but without the permission on all keys that etcd
 * shows for it. In etcd it would not exist yet, so it may still be added once.
 */
export async function addRootRole(context: CallContext): Promise<void> {
  const { client, timeoutMs } = context;
  const known = await findRootRole(context);
  const isImplicit = known?.roles.includes(ADMIN) === true && known.own.length === 0;
  const { read = [], write = [], roles = [ADMIN] } = isImplicit ? known : {};
  const permissions = { read, write, own: ['kv'], roles };
  throwIfRefused(await client.auth[isImplicit ? 'setRole' : 'addRole'](ROOT, permissions, { timeoutMs }));
}

/**
 * Creates the role `root` if it is missing, since etcd grants it without that.
 *
 * @throws EtcdError if a role with this name has fewer permissions. Extending it would make its users administrators
 */
export async function ensureRootRole(context: CallContext): Promise<void> {
  const known = await findRootRole(context);
  if (known?.roles.includes(ADMIN) === true) return;
  if (known !== undefined) {
    const text = `the existing role root does not include the role ${ADMIN}: delete it with \`etcdctl role delete root\`, and grant it again`;
    throw new EtcdError('failed-precondition', text);
  }
  const added = await context.client.auth.addRole(ROOT, { roles: [ADMIN] }, { timeoutMs: context.timeoutMs });
  if (added.kind !== 'refused' || added.reason !== 'role-exists') throwIfRefused(added);
}

/** @throws EtcdError while authentication is enabled. For changes that would lock out `root` or the servers */
export async function refuseWhileEnabled({ client, timeoutMs }: CallContext): Promise<void> {
  if ((await client.auth.mode({ timeoutMs })) === 'on')
    throw new EtcdError('invalid-argument', 'invalid auth management');
}

async function findRootRole({ client, timeoutMs }: CallContext): Promise<ListedRole | undefined> {
  return (await client.auth.roles({ timeoutMs })).find(({ name }) => name === ROOT);
}
