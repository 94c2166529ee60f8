/** Checks the users and roles against the narrower permissions of this release. */

import { existsSync } from 'node:fs';
import { USER_FIELD } from '../../../../cluster/site/resolve-fields.ts';
import { INSTALL_DIRECTORY } from '../../../../cluster/site/site-files.ts';
import type { ListedRole } from '../../../../src/client/auth/auth-client.ts';
import type { NodeReport } from '../../../../src/client/client.ts';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import { ANY_SERVICE_ROLE } from '../../../../src/core/machine/store/auth/auth-requests.ts';
import type { AuthUser } from '../../../../src/core/machine/store/auth/auth-types.ts';
import { GATEWAY_KEY_PREFIX, GATEWAY_SECRETS } from '../../../../src/lib/base/gateway-store-keys.ts';
import { OperationError } from '../../../../src/lib/base/operation-error.ts';
import { PROTOCOL_VERSION } from '../../../../src/lib/base/version.ts';
import { SettingsError } from '../../../../src/lib/config/settings-error.ts';
import { systemCode } from '../../../../src/lib/files/disk-error.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { describeAnyServiceUsers, findAnyServiceUsers } from '../../../shared/any-service-role.ts';
import { withIncluded } from './operator-tasks.ts';
import { deniedCheck, type UpgradeCheck } from './upgrade-checks.ts';

/** The changes whose effect on a deployment the cluster cannot observe. */
const UNOBSERVABLE: readonly string[] = [
  `the users of the role service get the role ${ANY_SERVICE_ROLE}, which you should then revoke`,
  'the role gateway loses the job results, the idempotency records and the locks under kvorum/',
  `keys under ${GATEWAY_KEY_PREFIX} need --own gateway`,
  'a client certificate at the etcd API needs a user',
  'afterwards, run `npx kvorum auth rotate-secret` and `npx kvorum gateway rotate-keys`, since earlier backups contain those secrets',
];

/** Fails on the users and services that would lose access, and lists the changes that only the operator can check. */
export async function checkAccess(
  { client, call }: Pick<CliContext, 'client' | 'call'>,
  reports: readonly NodeReport[],
  site = `${INSTALL_DIRECTORY}/kvorum.yaml`,
): Promise<UpgradeCheck> {
  const check = 'access';
  const { auth } = client;
  const found = await ifAllowed(Promise.all([auth.mode(call), auth.users(call), auth.roles(call)]));
  if (found === undefined) return deniedCheck(check);
  const [mode, users, roles] = found;
  const isPending = reports.some((each) => 'status' in each && each.status.clusterVersion < PROTOCOL_VERSION);
  if (mode === 'on') {
    const services = await findDefaultUsers(site);
    const tasks = [
      ...(services ?? []).flatMap((name) => checkDefaultUser(name, users) ?? []),
      ...(isPending ? findGatewayKeyUsers(users, roles) : []),
    ];
    if (tasks.length > 0) return { check, state: 'wait', detail: tasks.join('; ') };
    if (services === undefined)
      return { check, state: 'unknown', detail: `could not check the services of ${site}` };
    if (isPending) return { check, state: 'note', detail: UNOBSERVABLE.join('; ') };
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

/** Describes the users whose roles name the gateways' keys, and lack the permission that those now need. */
function findGatewayKeyUsers(users: readonly AuthUser[], roles: readonly ListedRole[]): readonly string[] {
  return users.flatMap(({ name, active, roles: granted }) => {
    const held = withIncluded(granted, roles);
    const usesKeys = held.some(
      ({ read, write, own }) =>
        namesKeys(read, GATEWAY_SECRETS) || namesKeys([...write, ...own], GATEWAY_KEY_PREFIX),
    );
    const ownsGateway = held.some(({ own }) => own.includes('gateway') || own.includes('everything'));
    return active && usesKeys && !ownsGateway
      ? [
          `the user ${name} needs --own gateway for its keys under ${GATEWAY_KEY_PREFIX}: add that, or remove those keys from its roles`,
        ]
      : [];
  });
}

function namesKeys(resources: readonly string[], prefix: string): boolean {
  return resources.some((each) => each.startsWith(`kv:${prefix}`));
}
