import type { RolePermissions } from '../../../../src/client/auth/auth-client.ts';
import type { Client } from '../../../../src/client/client.ts';

/** Creates a user with a role of its own, and returns the options of its client. */
export async function addUser(
  { auth }: Client,
  name: string,
  permissions: RolePermissions,
): Promise<{ token: string }> {
  await auth.addRole(name, permissions);
  await auth.addUser(name, { roles: [name] });
  return { token: Object(await auth.createToken(name)).token };
}

/** Returns `allowed`, or the code of the call's error. */
export function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'allowed',
    (error) => error.code,
  );
}
