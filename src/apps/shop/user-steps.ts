/** Steps shared by the routes for the caller's own account and the routes for other users. */

import type { CallOptions } from '../../client/options.ts';
import type { UserChange } from '../../client/shop/shop-users.ts';
import type { User } from '../../core/machine/features/shop/shop-types.ts';
import { currentContext } from '../../service/request-context.ts';
import { invalidBodyField } from '../shared/input-validator.ts';
import { Problem } from '../shared/problem.ts';
import type { RouteResponse } from '../shared/route.ts';
import { conditionOf, type MatchHeaders, etagHeader } from './etags.ts';
import { readCall } from './read-call.ts';
import { userBody } from './routes/user-schema.ts';
import { expectAccepted, type ShopDependencies } from './shop-dependencies.ts';

interface UserRequest {
  readonly headers: MatchHeaders;
  readonly caller: { readonly user: User; readonly isStaff: boolean };
  readonly call: Required<CallOptions>;
}

/** Builds the response for a user. */
export function userResponse(user: User, caller: { readonly isStaff: boolean }, status = 200): RouteResponse {
  const created = status === 201 ? { location: `/v1/users/${user.userId}` } : {};
  return { status, headers: { ...etagHeader(user), ...created }, body: userBody(user, caller) };
}

/** @throws Problem `unknown-user` */
export async function findUser(
  { client }: ShopDependencies,
  userId: number,
  call: CallOptions,
): Promise<User> {
  const user = await client.shop.users.get(userId, readCall(call));
  if (user === undefined) throw unknownUser(userId);
  return user;
}

/** Whether this is the user's password. A wrong one is reported like a failed login. */
async function hasPassword(
  { client, passwords, onLoginFailed }: ShopDependencies,
  { userId, name }: User,
  password: string,
  { signal, timeoutMs }: Required<CallOptions>,
): Promise<boolean> {
  const found = await passwords.run(signal, () =>
    client.shop.users.login(name, password, { signal, timeoutMs }),
  );
  if (found?.userId === userId) return true;
  onLoginFailed(name, currentContext().headers['x-request-id']);
  return false;
}

/** Updates a user. If the password changes, the update first waits for a slot in `PasswordHashQueue`. */
export async function changeUser(
  shop: ShopDependencies,
  userId: number,
  { currentPassword, ...change }: UserChange & { readonly currentPassword?: string },
  { headers, caller, call }: UserRequest,
): Promise<RouteResponse> {
  const { user } = caller;
  const { client, passwords, sessions } = shop;
  const changesLogin = change.password !== undefined || (change.email ?? user.email) !== user.email;
  const needsPassword = userId === user.userId && changesLogin;
  if (needsPassword && currentPassword === undefined)
    throw invalidBodyField('/currentPassword', 'is missing');
  if (currentPassword !== undefined && !(await hasPassword(shop, user, currentPassword, call)))
    throw invalidBodyField('/currentPassword', 'is wrong');
  const condition = await conditionOf(headers, () => findUser(shop, userId, call));
  const update = async () => client.shop.users.update(userId, change, { ...call, ...condition });
  const reply = await (change.password === undefined ? update() : passwords.run(call.signal, update));
  sessions.evict(`user/${userId}`);
  return userResponse(expectAccepted(reply).user, caller);
}

export async function deleteUser(
  shop: ShopDependencies,
  userId: number,
  headers: MatchHeaders,
  call: CallOptions,
): Promise<RouteResponse> {
  const { client, sessions } = shop;
  const condition = await conditionOf(headers, () => findUser(shop, userId, call));
  const reply = await client.shop.users.delete(userId, { ...call, ...condition });
  sessions.evict(`user/${userId}`);
  expectAccepted(reply);
  return { status: 204 };
}

export function unknownUser(userId: number): Problem {
  return new Problem('unknown-user', `there is no user ${userId}`);
}
