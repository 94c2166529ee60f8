import { expectKind } from '../../../src/client/machine-client.ts';
import { allItems } from '../../../src/client/paged-items.ts';
import type { Permission } from '../../../src/core/machine/framework/requests.ts';
import { PAGE_MAX } from '../../../src/core/machine/store/auth/auth-limits.ts';
import { AUTH_REQUESTS } from '../../../src/core/machine/store/auth/auth-requests.ts';
import type { AuthRole } from '../../../src/core/machine/store/auth/auth-types.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import {
  GATEWAY_KEY_PREFIX,
  GATEWAY_SECRETS,
  TRUST_STORE_KEYS,
} from '../../../src/lib/base/gateway-store-keys.ts';
import { rangeContains } from '../../../src/lib/base/range-contains.ts';
import type { CliContext } from '../../connection/data-command.ts';
import { noteWarning } from '../../output/output.ts';

/** The built-in roles that need the gateways' secrets. */
const INTENDED = ['admin', 'gateway'];

/**
 * Warns of each of these custom roles that can read the gateways' private keys, or replace the keys that services trust.
 *
 * @param fallbackRoles - stands in for the cluster's roles if the caller cannot list them
 */
export async function warnOfSecretReaders(
  { client, call }: Pick<CliContext, 'client' | 'call'>,
  names: readonly string[],
  fallbackRoles: readonly AuthRole[] = [],
): Promise<void> {
  if (names.length === 0) return;
  const roles = await allItems('roles', async (last?: AuthRole) => {
    const query = { kind: 'roles', after: last?.name ?? '', limit: PAGE_MAX } as const;
    return expectKind((await client.machine(AUTH_REQUESTS).query(query, call)).result, 'roles');
  }).catch((error: unknown) => {
    // The command itself has succeeded, so a failure to list the roles for this warning must not fail it.
    if (error instanceof StoreError) return fallbackRoles;
    throw error;
  });
  const readers = rolesWith(readsSecrets, roles);
  const writers = rolesWith(writesTrustedKeys, roles);
  for (const name of names.filter((each) => !INTENDED.includes(each))) {
    if (!readers.has(name) && !writers.has(name)) continue;
    const power = readers.has(name)
      ? `read the gateways' private keys under ${GATEWAY_SECRETS}`
      : `replace the gateways' signing keys under ${GATEWAY_KEY_PREFIX}`;
    noteWarning(
      `the role ${name} can ${power}, so its users can impersonate ` +
        'a gateway. Unless it is for gateways or administrators, limit it to prefixes such as kv:app/',
    );
  }
}

/** Returns the names of the roles that have such a permission, also through the roles that they include. */
function rolesWith(
  matches: (permission: Permission) => boolean,
  roles: readonly AuthRole[],
): ReadonlySet<string> {
  const direct = roles.filter(({ rights }) => rights.some(matches)).map(({ name }) => name);
  const names = new Set([...INTENDED, ...direct]);
  for (const name of names) for (const role of roles) if (role.roles.includes(name)) names.add(role.name);
  return names;
}

function readsSecrets({ machine, may, from, to }: Permission): boolean {
  if (may === 'write' || (machine !== 'kv' && machine !== '*')) return false;
  return (
    from.startsWith(GATEWAY_SECRETS) || (from < GATEWAY_SECRETS && (to === undefined || to > GATEWAY_SECRETS))
  );
}

function writesTrustedKeys({ machine, may, from, to }: Permission): boolean {
  if (may === 'read' || (machine !== 'kv' && machine !== '*')) return false;
  return TRUST_STORE_KEYS.some((key) => rangeContains({ from, to }, key));
}
