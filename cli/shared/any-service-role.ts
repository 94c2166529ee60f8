import { ANY_SERVICE_ROLE } from '../../src/core/machine/store/auth/auth-requests.ts';
import type { AuthUser } from '../../src/core/machine/store/auth/auth-types.ts';

const USERS_SHOWN_MAX = 10;

/** Returns the users who still have the role that an upgrade gave to the users of `service`. */
export function findAnyServiceUsers(users: readonly AuthUser[]): readonly AuthUser[] {
  return users.filter((user) => storedRoleOf(user) !== undefined);
}

/** Names those users, and says how to revoke the role. Returns undefined if there are none. */
export function describeAnyServiceUsers(holders: readonly AuthUser[]): string | undefined {
  const role = holders[0] && storedRoleOf(holders[0]);
  if (role === undefined) return undefined;
  const names = holders.slice(0, USERS_SHOWN_MAX).map(({ name }) => name);
  const rest = holders.length > names.length ? ` and ${holders.length - names.length} more` : '';
  return (
    `${names.join(', ')}${rest} may register any service, through the role ${role}. Give each ` +
    `\`--write registry:NAME\` for the names that differ from its own, and run \`npx kvorum user revoke USER ${role}\``
  );
}

/** The cluster appends underscores to the name if a role has it already. */
function storedRoleOf({ roles }: AuthUser): string | undefined {
  return roles.findLast((role) => role.replace(/_+$/, '') === ANY_SERVICE_ROLE);
}
