import { hash } from 'node:crypto';
import { Type } from 'typebox';
import type { CallOptions } from '../../../client/options.ts';
import { SESSION_LABEL_LENGTH_MAX } from '../../../core/machine/features/shop/shop-limits.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { isRecord } from '../../../lib/base/is-object.ts';
import { currentContext } from '../../../service/request-context.ts';
import { Problem } from '../../shared/problem.ts';
import { type RouteResponse, type Route, route } from '../../shared/route.ts';
import type { LoggedInCaller } from '../callers.ts';
import { ID, KEY_HEADER, LOGIN_NAME, newPassword, pageOf, PASSWORD, STRICT, TIME } from '../field-schemas.ts';
import { readCall } from '../read-call.ts';
import { expectAccepted, type ShopDependencies } from '../shop-dependencies.ts';
import { findUser } from '../user-steps.ts';
import { SESSION, sessionBody, USER, userBody } from './user-schema.ts';

const LOGIN = Type.Object(
  {
    name: LOGIN_NAME,
    password: PASSWORD,
    label: Type.Optional(
      Type.String({
        minLength: 1,
        maxLength: SESSION_LABEL_LENGTH_MAX,
        description: 'Where the session is used, such as the name of a browser',
      }),
    ),
  },
  STRICT,
);

const STARTED = Type.Object(
  {
    token: Type.String({ description: 'Send it as Authorization: Bearer TOKEN' }),
    session: SESSION,
    user: USER,
  },
  STRICT,
);

const RESET = Type.Object({ token: Type.String(), expiresAt: TIME }, STRICT);

/** Routes to log in and out. */
export function sessionRoutes(shop: ShopDependencies): readonly Route[] {
  const { client, gates, passwords, onLoginFailed } = shop;
  const { users } = client.shop;
  return [
    route({
      method: 'POST',
      path: '/v1/sessions',
      summary: 'Log in; as text/plain, the response is only the token',
      gate: gates.visitor,
      headers: KEY_HEADER,
      body: LOGIN,
      responses: { 201: STARTED },
      problems: ['login-failed', 'too-many-logins', 'key-reused'],
      handle: async ({ body, headers, call }) => {
        const options = { ...call, ...keyOfLogin(body.name, headers['idempotency-key']) };
        const started = await passwords
          .run(call.signal, () => users.startSession(body, options))
          .catch(rethrowAsProblem);
        if (started === undefined) {
          onLoginFailed(body.name, currentContext().headers['x-request-id']);
          throw new Problem('login-failed', 'the name or the password is wrong');
        }
        const { token, session, user } = started;
        return {
          status: 201,
          headers: { location: `/v1/sessions/${session.sessionId}` },
          body: {
            token,
            session: sessionBody(session, session.sessionId),
            user: userBody(user, { isStaff: user.role !== undefined }),
          },
          text: token,
        };
      },
    }),
    route({
      method: 'GET',
      path: '/v1/sessions',
      summary: 'List your sessions',
      gate: gates.person,
      responses: { 200: pageOf(SESSION) },
      handle: async ({ caller, call }) => {
        const sessions = await users.sessions(caller.user.userId, readCall(call));
        return { status: 200, body: { items: sessions.map((each) => sessionBody(each, caller.sessionId)) } };
      },
    }),
    route({
      method: 'DELETE',
      path: '/v1/sessions/current',
      summary: 'Log out',
      gate: gates.person,
      responses: { 204: undefined },
      handle: ({ caller, call }) => endSession(shop, caller, caller.sessionId, call),
    }),
    route({
      method: 'DELETE',
      path: '/v1/sessions/{id}',
      summary: 'Revoke one of your sessions',
      gate: gates.person,
      parameters: { id: ID },
      responses: { 204: undefined },
      handle: ({ caller, path, call }) => endSession(shop, caller, path.id, call),
    }),
  ];
}

/** Routes for resetting a forgotten password. */
export function passwordResetRoutes(shop: ShopDependencies): readonly Route[] {
  const { client, gates, passwords } = shop;
  const { users } = client.shop;
  return [
    route({
      method: 'POST',
      path: '/v1/users/{id}/password-resets',
      summary: 'Issue a single-use password reset token, valid for an hour',
      gate: gates.staff,
      parameters: { id: ID },
      responses: { 200: RESET },
      problems: ['unknown-user'],
      handle: async ({ path, caller, call }) => {
        if (!caller.isAdmin) await requireCustomer(shop, path.id, call);
        const { token, expiresWallMs } = expectAccepted(await users.issueReset(path.id, call));
        // Check the role again. A role change revokes only existing reset tokens, so a user who was promoted between
        // the first check and `issueReset` has a valid token, which staff must not receive.
        if (!caller.isAdmin) await requireCustomer(shop, path.id, call);
        return {
          status: 200,
          body: { token, expiresAt: new Date(expiresWallMs).toISOString() },
          text: token,
        };
      },
    }),
    route({
      method: 'POST',
      path: '/v1/password-resets',
      summary: 'Set a new password with a token; this revokes all sessions of the user',
      gate: gates.visitor,
      body: Type.Object(
        { token: Type.String({ minLength: 1, maxLength: 100 }), password: newPassword(shop.policy) },
        STRICT,
      ),
      responses: { 204: undefined },
      problems: ['unknown-token', 'too-many-logins'],
      handle: async ({ body, call }) => {
        const reset = () => users.resetPassword(body.token, body.password, call);
        const { user } = expectAccepted(await passwords.run(call.signal, reset));
        shop.sessions.evict(`user/${user.userId}`);
        return { status: 204 };
      },
    }),
  ];
}

/** `startSession` throws the refusal of a reused idempotency key as the cause of an error. */
function rethrowAsProblem(error: unknown): never {
  const refusal = error instanceof StoreError ? error.cause : undefined;
  if (isRecord(refusal) && refusal['reason'] === 'key-reused')
    throw new Problem('key-reused', 'the idempotency key was used for another login');
  throw error;
}

/** Prevents privilege escalation: a staff member could otherwise reset an admin's password and log in as that admin. */
async function requireCustomer(shop: ShopDependencies, userId: number, call: CallOptions): Promise<void> {
  if ((await findUser(shop, userId, call)).role !== undefined)
    throw new Problem('not-allowed', 'only admins issue tokens for staff and admins');
}

async function endSession(
  { client, sessions }: ShopDependencies,
  { user }: LoggedInCaller,
  sessionId: number,
  call: CallOptions,
): Promise<RouteResponse> {
  expectAccepted(await client.shop.users.endSession(user.userId, sessionId, call));
  sessions.evict(`session/${sessionId}`);
  return { status: 204 };
}

/** Derives the idempotency key for a login. It is scoped to the user name, since the caller is not yet identified. */
function keyOfLogin(name: string, key: string | undefined): { readonly idempotencyKey?: string } {
  if (key === undefined) return {};
  const text = JSON.stringify(['login', name.trim().toLowerCase(), key]);
  return { idempotencyKey: hash('sha256', text, 'base64url') };
}
