import { expectKind } from '../../../src/client/machine-client.ts';
import { allItems } from '../../../src/client/paged-items.ts';
import type { Permission } from '../../../src/core/machine/framework/requests.ts';
import { PAGE_MAX } from '../../../src/core/machine/store/auth/auth-limits.ts';
import { AUTH_REQUESTS } from '../../../src/core/machine/store/auth/auth-requests.ts';
import type { AuthRole } from '../../../src/core/machine/store/auth/auth-types.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { GATEWAY_SECRETS } from '../../../src/lib/base/gateway-store-keys.ts';
import type { CliContext } from '../../connection/data-command.ts';
import { noteWarning } from '../../output/output.ts';

/** The built-in roles that need the gateways' secrets. */
const INTENDED = ['admin', 'gateway'];

/**
 * Warns of each of these custom roles that can read the gateways' private keys.
 *
 * @param known - stands in for the cluster's roles if the caller cannot list them
 */
export async function warnOfSecretReaders(
  { client, call }: Pick<CliContext, 'client' | 'call'>,
  names: readonly string[],
  known: readonly AuthRole[] = [],
): Promise<void> {
  if (names.length === 0) return;
  const roles = await allItems('roles', async (last?: AuthRole) => {
    const query = { kind: 'roles', after: last?.name ?? '', limit: PAGE_MAX } as const;
    return expectKind((await client.machine(AUTH_REQUESTS).query(query, call)).result, 'roles');
  }).catch((error: unknown) => {
    // The command itself has succeeded.
    if (error instanceof StoreError) return known;
    throw error;
  });
  const direct = roles.filter(({ rights }) => rights.some(readsSecrets)).map(({ name }) => name);
  const readers = new Set([...INTENDED, ...direct]);
  for (const reader of readers)
    for (const role of roles) if (role.roles.includes(reader)) readers.add(role.name);
  for (const name of names.filter((each) => readers.has(each) && !INTENDED.includes(each)))
    noteWarning(
      `the role ${name} can read the gateways' private keys under ${GATEWAY_SECRETS}, so its users can impersonate ` +
        'a gateway. Unless it is for gateways or administrators, limit it to prefixes such as kv:app/',
    );
}

function readsSecrets({ machine, may, from, to }: Permission): boolean {
  if (may === 'write' || (machine !== 'kv' && machine !== '*')) return false;
  return (
    from.startsWith(GATEWAY_SECRETS) || (from < GATEWAY_SECRETS && (to === undefined || to > GATEWAY_SECRETS))
  );
}
