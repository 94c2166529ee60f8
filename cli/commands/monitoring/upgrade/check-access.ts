/** Checks the users and roles against the narrower permissions of this release. */

import { USER_FIELD } from '../../../../cluster/site/resolve-fields.ts';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import type { AuthUser } from '../../../../src/core/machine/store/auth/auth-types.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { describeAnyServiceUsers, findAnyServiceUsers } from '../../../shared/any-service-role.ts';
import { loadSiteHosts } from './load-site-hosts.ts';
import { deniedCheck, type UpgradeCheck } from './upgrade-checks.ts';

/** Fails on the services that lack a suitable user, and names the users who may register any service. */
export async function checkAccess(
  { client, call }: Pick<CliContext, 'client' | 'call'>,
  site: string,
): Promise<UpgradeCheck> {
  const check = 'access';
  const { auth } = client;
  const found = await ifAllowed(Promise.all([auth.mode(call), auth.users(call)]));
  if (found === undefined) return deniedCheck(check);
  const [mode, users] = found;
  if (mode === 'on') {
    const services = await findDefaultUsers(site);
    const tasks = (services ?? []).flatMap((name) => checkDefaultUser(name, users) ?? []);
    if (tasks.length > 0) return { check, state: 'wait', detail: tasks.join('; ') };
    if (services === undefined)
      return { check, state: 'unknown', detail: `could not check the services of ${site}` };
  }
  const detail = describeAnyServiceUsers(findAnyServiceUsers(users));
  return detail === undefined
    ? { check, state: 'ready', detail: 'no user loses a permission' }
    : { check, state: 'note', detail };
}

/** Returns a site's services that act as the user with their name; undefined if the file does not load. */
async function findDefaultUsers(file: string): Promise<readonly string[] | undefined> {
  const sites = await loadSiteHosts(file);
  const { defaultUsersOf } = await import('../../../../cluster/site/default-users.ts');
  return sites && [...new Set(sites.flatMap(defaultUsersOf))];
}

/** Returns what to do before a service can act as the user with its name; undefined if nothing. */
function checkDefaultUser(name: string, users: readonly AuthUser[]): string | undefined {
  const user = users.find((each) => each.name === name);
  const acts = `the service ${name} acts as the user ${name}`;
  if (user?.active !== true || user.roles.length === 0)
    return `${acts}: create it with a role, or set \`${USER_FIELD}\``;
  // A service named `admin` must not get a person's permissions unnoticed.
  return user.hasPassword
    ? `${acts}, who has a password and may be a person: name the intended user in \`${USER_FIELD}\``
    : undefined;
}
