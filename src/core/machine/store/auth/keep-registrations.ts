import type { Records } from '../../../records/records.ts';
import { getRole, permissionsOfRoles, roleKey, rolesWithin, type UserRecord } from './auth-records.ts';
import { ANY_SERVICE_ROLE } from './auth-requests.ts';
import { REGISTER_ANY, SERVICE_ROLE } from './built-in-roles.ts';
import { PermissionSet } from './permission-set.ts';

/**
 * Gives the users of the role `service` a stored role for registering any name, when `service` loses that permission.
 * Otherwise the heartbeats of a service whose user has another name would fail at once.
 *
 * @param records - in which the narrower role already applies
 */
export function keepRegistrations(records: Records): void {
  // Most users share their roles, so each combination is examined once.
  const decisions = new Map<string, boolean>();
  const holders = [...records.range<UserRecord>('u', 'v')].filter(([, { roles }]) =>
    decisions.getOrInsertComputed(roles.join(' '), () => losesRegistration(records, roles)),
  );
  if (holders.length === 0) return;
  // An existing role of this name may have other permissions.
  let name = ANY_SERVICE_ROLE;
  while (getRole(records, name) !== undefined) name += '_';
  records.put(roleKey(name), { rights: [REGISTER_ANY], roles: [] });
  for (const [key, user] of holders) records.put(key, { ...user, roles: [...user.roles, name] });
}

function losesRegistration(records: Records, roles: readonly string[]): boolean {
  if (!rolesWithin(records, roles).has(SERVICE_ROLE)) return false;
  return !new PermissionSet(permissionsOfRoles(records, roles)).hasRange('registry', 'write', '', undefined);
}
