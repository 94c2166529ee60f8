/** Checks the users and roles against the narrower permissions of this release. */

import { existsSync } from 'node:fs';
import { USER_FIELD } from '../../../../cluster/site/resolve-fields.ts';
import { INSTALL_DIRECTORY } from '../../../../cluster/site/site-files.ts';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import type { AuthUser } from '../../../../src/core/machine/store/auth/auth-types.ts';
import { OperationError } from '../../../../src/lib/base/operation-error.ts';
import { SettingsError } from '../../../../src/lib/config/settings-error.ts';
import { systemCode } from '../../../../src/lib/files/disk-error.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { describeAnyServiceUsers, findAnyServiceUsers } from '../../../shared/any-service-role.ts';
import { deniedCheck, type UpgradeCheck } from './upgrade-checks.ts';

/** Fails on the services that lack a suitable user, and names the users who may register any service. */
export async function checkAccess(
  { client, call }: Pick<CliContext, 'client' | 'call'>,
  site = `${INSTALL_DIRECTORY}/kvorum.yaml`,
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

/** Returns the services of this host that act as the user with their name; undefined if the file does not load. */
async function findDefaultUsers(file: string): Promise<readonly string[] | undefined> {
  if (!existsSync(file)) return [];
  try {
    const { defaultUsersOf } = await import('../../../../cluster/site/default-users.ts');
    return defaultUsersOf(await (await import('../../clusters/up/load-site.ts')).loadSite(file));
  } catch (error) {
    // The check of the site's files reports the reason.
    if (error instanceof SettingsError || error instanceof OperationError || systemCode(error) === 'EACCES')
      return undefined;
    throw error;
  }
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
