import { StoreError } from '../../../lib/base/errors.ts';
import { type CallContext, type EtcdCall, unary } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import type { Draft, Message } from '../messages/messages.ts';
import { disableAuth, enableAuth } from './auth-mode.ts';
import { checkUserName } from './auth-refusals.ts';
import { ROLE_CALLS } from './role-calls.ts';
import { USER_CALLS } from './user-calls.ts';

export const AUTH_CALLS: readonly EtcdCall[] = [
  unary({
    name: 'etcdserverpb.Auth/Authenticate',
    path: '/v3/auth/authenticate',
    request: 'AuthenticateRequest',
    response: 'AuthenticateResponse',
    handle: authenticate,
  }),
  unary({
    name: 'etcdserverpb.Auth/AuthStatus',
    path: '/v3/auth/status',
    request: 'EmptyRequest',
    response: 'AuthStatusResponse',
    handle: async (_, { client, timeoutMs, header }) => {
      const mode = await client.auth.mode({ timeoutMs });
      return { header: header(), enabled: mode === 'on' };
    },
  }),
  unary({
    name: 'etcdserverpb.Auth/AuthEnable',
    path: '/v3/auth/enable',
    request: 'EmptyRequest',
    response: 'EmptyResponse',
    handle: (_, context) => enableAuth(context).then(() => ({ header: context.header() })),
  }),
  unary({
    name: 'etcdserverpb.Auth/AuthDisable',
    path: '/v3/auth/disable',
    request: 'EmptyRequest',
    response: 'EmptyResponse',
    handle: (_, context) => disableAuth(context).then(() => ({ header: context.header() })),
  }),
  ...USER_CALLS,
  ...ROLE_CALLS,
];

/** Logs a user in, and returns the token for later calls. */
async function authenticate(
  { name, password }: Message<'AuthenticateRequest'>,
  { node, address, timeoutMs, header }: CallContext,
): Promise<Draft<'AuthenticateResponse'>> {
  // etcd clients continue without a token when they get this exact text.
  if ((await node.client.auth.mode({ timeoutMs })) === 'off')
    throw new EtcdError('failed-precondition', 'authentication is not enabled');
  checkUserName(name);
  try {
    const { token } = await node.logIn({ user: name, password, client: address });
    return { header: header(), token };
  } catch (error) {
    if (!(error instanceof StoreError && error.code === 'DENIED')) throw error;
    const text = 'authentication failed, invalid user ID or password';
    throw new EtcdError('invalid-argument', text, { cause: error });
  }
}
