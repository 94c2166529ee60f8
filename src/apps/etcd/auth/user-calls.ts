import type { AuthReply } from '../../../client/auth/auth-client.ts';
import type { AuthUser } from '../../../core/machine/store/auth/auth-types.ts';
import { type CallContext, type EtcdCall, unary } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import type { Draft } from '../messages/messages.ts';
import { throwIfRefused, checkUserName } from './auth-refusals.ts';
import { ensureRootRole, PUBLIC_ROLE, refuseWhileEnabled, ROOT } from './special-roles.ts';

export const USER_CALLS: readonly EtcdCall[] = [
  unary({
    name: 'etcdserverpb.Auth/UserAdd',
    path: '/v3/auth/user/add',
    request: 'AuthUserAddRequest',
    response: 'EmptyResponse',
    handle: ({ name, password, options }, context) => {
      checkUserName(name);
      const login = options?.no_password === true ? {} : { password };
      return applyAuthChange(context, (call) => context.client.auth.addUser(name, login, call));
    },
  }),
  unary({
    name: 'etcdserverpb.Auth/UserGet',
    path: '/v3/auth/user/get',
    request: 'AuthNamed',
    response: 'AuthRolesResponse',
    handle: async ({ name }, context) => {
      const { roles } = await findUser(name, context);
      return { header: context.header(), roles };
    },
  }),
  unary({
    name: 'etcdserverpb.Auth/UserList',
    path: '/v3/auth/user/list',
    request: 'EmptyRequest',
    response: 'AuthUserListResponse',
    handle: async (_, { client, timeoutMs, header }) => {
      const users = await client.auth.users({ timeoutMs });
      return { header: header(), users: users.map(({ name }) => name) };
    },
  }),
  unary({
    name: 'etcdserverpb.Auth/UserDelete',
    path: '/v3/auth/user/delete',
    request: 'AuthNamed',
    response: 'EmptyResponse',
    handle: async ({ name }, context) => {
      const { roles } = await findUser(name, context);
      if (name === ROOT || roles.includes(PUBLIC_ROLE)) await refuseWhileEnabled(context);
      return applyAuthChange(context, (call) => context.client.auth.deleteUser(name, call));
    },
  }),
  unary({
    name: 'etcdserverpb.Auth/UserChangePassword',
    path: '/v3/auth/user/changepw',
    request: 'AuthUserChangePasswordRequest',
    response: 'EmptyResponse',
    handle: ({ name, password }, context) =>
      applyAuthChange(context, (call) => context.client.auth.updateUser(name, { password }, call)),
  }),
  unary({
    name: 'etcdserverpb.Auth/UserGrantRole',
    path: '/v3/auth/user/grant',
    request: 'AuthUserGrantRoleRequest',
    response: 'EmptyResponse',
    handle: async ({ user, role }, context) => {
      if (role === ROOT) await findUser(user, context).then(() => ensureRootRole(context));
      return applyAuthChange(context, (call) => context.client.auth.grant(user, role, call));
    },
  }),
  unary({
    name: 'etcdserverpb.Auth/UserRevokeRole',
    path: '/v3/auth/user/revoke',
    request: 'AuthUserRevokeRoleRequest',
    response: 'EmptyResponse',
    handle: async ({ name, role }, context) => {
      const { roles } = await findUser(name, context);
      if (!roles.includes(role))
        throw new EtcdError('failed-precondition', 'role is not granted to the user');
      if (name === ROOT && role === ROOT) await refuseWhileEnabled(context);
      return applyAuthChange(context, (call) => context.client.auth.revoke(name, role, call));
    },
  }),
];

/** Applies a change to users or roles, and builds the response. */
export async function applyAuthChange(
  { timeoutMs, header }: CallContext,
  make: (options: { readonly timeoutMs: number }) => Promise<AuthReply<'done'>>,
): Promise<Draft<'EmptyResponse'>> {
  throwIfRefused(await make({ timeoutMs }));
  return { header: header() };
}

async function findUser(name: string, { client, timeoutMs }: CallContext): Promise<AuthUser> {
  const user = await client.auth.user(name, { timeoutMs });
  if (user === undefined) throw new EtcdError('failed-precondition', 'user name not found');
  return user;
}
