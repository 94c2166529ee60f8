import { fromBinary, toBinary } from '../../../client/bytes.ts';
import { expectKind } from '../../../client/machine-client.ts';
import { eachItem } from '../../../client/paged-items.ts';
import type { Permission, Verb } from '../../../core/machine/framework/requests.ts';
import { PAGE_MAX } from '../../../core/machine/store/auth/auth-limits.ts';
import { ADMIN, AUTH_REQUESTS, BUILT_IN_ROLE_NAMES } from '../../../core/machine/store/auth/auth-requests.ts';
import type { AuthRole } from '../../../core/machine/store/auth/auth-types.ts';
import { byteOrder } from '../../../lib/base/binary-string.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { type CallContext, type EtcdCall, unary } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import type { Draft, Message } from '../messages/messages.ts';
import { throwIfRefused } from './auth-refusals.ts';
import { addRootRole, PUBLIC_ROLE, refuseWhileEnabled, ROOT } from './special-roles.ts';
import { applyAuthChange } from './user-calls.ts';

/** The state machine that holds etcd's keys. */
const KV_MACHINE = 'kv';

type EtcdPermission = Message<'Permission'>;

export const ROLE_CALLS: readonly EtcdCall[] = [
  unary({
    name: 'etcdserverpb.Auth/RoleAdd',
    path: '/v3/auth/role/add',
    request: 'AuthNamed',
    response: 'EmptyResponse',
    handle: async ({ name }, context) => {
      if (name === '') throw new EtcdError('invalid-argument', 'role name is empty');
      if (name === ROOT) return addRootRole(context).then(() => ({ header: context.header() }));
      return applyAuthChange(context, (call) => context.client.auth.addRole(name, {}, call));
    },
  }),
  unary({
    name: 'etcdserverpb.Auth/RoleGet',
    path: '/v3/auth/role/get',
    request: 'AuthRoleNamed',
    response: 'AuthRoleGetResponse',
    handle: async ({ role }, context) => {
      const { rights: permissions } = await findRole(role, context).catch((error: unknown) =>
        findOwnRole(role, error, context),
      );
      return { header: context.header(), perm: toEtcdPermissions(permissions) };
    },
  }),
  unary({
    name: 'etcdserverpb.Auth/RoleList',
    path: '/v3/auth/role/list',
    request: 'EmptyRequest',
    response: 'AuthRolesResponse',
    handle: async (_, { client, timeoutMs, header }) => {
      const [roles, users] = await Promise.all([
        client.auth.roles({ timeoutMs }),
        client.auth.users({ timeoutMs }),
      ]);
      // Tools that reconcile roles would try to delete the built-in ones, and fail.
      const isListed = (name: string): boolean =>
        ![...BUILT_IN_ROLE_NAMES, PUBLIC_ROLE].includes(name) ||
        users.some((user) => user.roles.includes(name));
      return { header: header(), roles: roles.map(({ name }) => name).filter(isListed) };
    },
  }),
  unary({
    name: 'etcdserverpb.Auth/RoleDelete',
    path: '/v3/auth/role/delete',
    request: 'AuthRoleNamed',
    response: 'EmptyResponse',
    handle: deleteRole,
  }),
  unary({
    name: 'etcdserverpb.Auth/RoleGrantPermission',
    path: '/v3/auth/role/grant',
    request: 'AuthRoleGrantPermissionRequest',
    response: 'EmptyResponse',
    handle: async ({ name, perm }, context) => {
      if (perm === undefined) throw new EtcdError('invalid-argument', 'permission is not given');
      const { rights: permissions, roles } = await findRole(name, context);
      // A new permission replaces the one for the same key range.
      return putRole(
        { name, roles, rights: [...without(permissions, perm), ...fromEtcdPermission(perm)] },
        context,
      );
    },
  }),
  unary({
    name: 'etcdserverpb.Auth/RoleRevokePermission',
    path: '/v3/auth/role/revoke',
    request: 'AuthRoleRevokePermissionRequest',
    response: 'EmptyResponse',
    handle: async ({ role: name, ...keys }, context) => {
      const { rights: permissions, roles } = await findRole(name, context);
      const left = without(permissions, keys);
      if (left.length === permissions.length)
        throw new EtcdError('failed-precondition', 'permission is not granted to the role');
      return putRole({ name, roles, rights: left }, context);
    },
  }),
];

/** Revokes a role from its users and then deletes it, as etcd does. */
async function deleteRole(
  { role }: Message<'AuthRoleNamed'>,
  context: CallContext,
): Promise<Draft<'EmptyResponse'>> {
  const { client, timeoutMs } = context;
  const { roles: included } = await findRole(role, context);
  if ((role === ROOT && included.includes(ADMIN)) || role === PUBLIC_ROLE) await refuseWhileEnabled(context);
  // Try before revoking anything: a built-in role cannot be deleted, and the cluster's other parts depend on it.
  const first = await client.auth.deleteRole(role, { timeoutMs });
  if (first.kind !== 'refused' || first.reason !== 'role-used')
    return applyAuthChange(context, async () => first);
  for (const { name, roles } of await client.auth.users({ timeoutMs }))
    if (roles.includes(role)) throwIfRefused(await client.auth.revoke(name, role, { timeoutMs }));
  return applyAuthChange(context, (call) => client.auth.deleteRole(role, call));
}

async function findRole(name: string, { client, timeoutMs }: CallContext): Promise<AuthRole> {
  const machine = client.machine(AUTH_REQUESTS);
  const roles = eachItem('roles', async (last?: AuthRole) => {
    const query = { kind: 'roles', after: last?.name ?? '', limit: PAGE_MAX } as const;
    return expectKind((await machine.query(query, { timeoutMs })).result, 'roles');
  });
  for await (const role of roles) if (role.name === name) return role;
  throw new EtcdError('failed-precondition', 'role name not found');
}

/** Reads a role of a caller who may not list all roles. Rethrows that denial for any other role. */
async function findOwnRole(
  name: string,
  denial: unknown,
  { client, timeoutMs }: CallContext,
): Promise<AuthRole> {
  if (!(denial instanceof StoreError && denial.code === 'DENIED')) throw denial;
  const { result } = await client
    .machine(AUTH_REQUESTS)
    .query({ kind: 'read-role', name }, { timeoutMs })
    .catch((error: unknown) =>
      Promise.reject(error instanceof StoreError && error.retryable ? error : denial),
    );
  const [role] = expectKind(result, 'roles').roles;
  if (role === undefined) throw denial;
  return role;
}

async function putRole(role: AuthRole, context: CallContext): Promise<Draft<'EmptyResponse'>> {
  const { client, timeoutMs, header } = context;
  const machine = client.machine(AUTH_REQUESTS);
  const { result } = await machine.command({ kind: 'put-role', ...role, isNew: false }, { timeoutMs });
  throwIfRefused(result);
  return { header: header() };
}

/** Returns the key range of a permission. A `range_end` of one zero byte means no upper bound. */
function boundsOf({
  key,
  range_end: end,
}: Omit<EtcdPermission, 'permType'>): Pick<Permission, 'from' | 'to'> {
  const from = toBinary(key);
  if (end.length === 0) return { from, to: `${from}\0` };
  return end.length === 1 && end[0] === 0 ? { from } : { from, to: toBinary(end) };
}

function fromEtcdPermission({ permType, ...keys }: EtcdPermission): readonly Permission[] {
  const verbs: readonly Verb[] =
    permType === 'READWRITE' ? ['read', 'write'] : [permType === 'READ' ? 'read' : 'write'];
  return verbs.map((may) => ({ machine: KV_MACHINE, may, ...boundsOf(keys) }));
}

/** Returns `permissions` without the key permissions for exactly this key range. */
function without(
  permissions: readonly Permission[],
  keys: Omit<EtcdPermission, 'permType'>,
): readonly Permission[] {
  const { from, to } = boundsOf(keys);
  return permissions.filter(
    (right) => right.machine !== KV_MACHINE || right.from !== from || right.to !== to,
  );
}

/** Converts key permissions to etcd's format, sorted by key. Other permissions have no etcd equivalent and are omitted. */
function toEtcdPermissions(permissions: readonly Permission[]): readonly Draft<'Permission'>[] {
  const verbs = new Map<string, { readonly right: Permission; readonly may: Set<Verb> }>();
  for (const right of permissions) {
    if (right.machine !== KV_MACHINE && right.machine !== '*') continue;
    const name = JSON.stringify([right.from, right.to]);
    const known = verbs.get(name) ?? { right, may: new Set<Verb>() };
    known.may.add(right.may);
    verbs.set(name, known);
  }
  const sorted = [...verbs.values()].sort((one, other) => byteOrder(one.right.from, other.right.from));
  return sorted.map(({ right: { from, to }, may }) => {
    const isBoth = may.has('own') || may.size > 1;
    const end = to === undefined ? '\0' : to === `${from}\0` ? '' : to;
    return {
      permType: isBoth ? 'READWRITE' : may.has('read') ? 'READ' : 'WRITE',
      key: fromBinary(from),
      range_end: fromBinary(end),
    };
  });
}
