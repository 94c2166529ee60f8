import { formatRequest } from '../../../../cluster/site/service-access.ts';
import { LOGIN_COLLECTIONS, serviceRoleName } from '../../../../cluster/site/site-roles.ts';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import { shellQuote } from '../../../../src/lib/text/shell-quote.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import type { SiteHosts } from './load-site-hosts.ts';
import { deniedCheck, type UpgradeCheck } from './upgrade-checks.ts';

type Cli = Pick<CliContext, 'client' | 'call'>;

/** Names the commands that take the collections of better-auth from the roles whose services do not ask for them. */
export async function checkLogins(
  { client: { auth }, call }: Cli,
  { file, hosts = [] }: SiteHosts,
): Promise<UpgradeCheck> {
  const check = 'logins';
  const found = await ifAllowed(Promise.all([auth.users(call), auth.roles(call)]));
  if (found === undefined) return deniedCheck(check);
  const [users, roles] = found;
  const asking = hosts.flatMap(({ authentication }) => authentication?.loginUsers ?? []);
  const candidates = users
    .filter(({ name }) => !asking.includes(name))
    .map(({ name }) => serviceRoleName(name));
  const commands = roles
    .filter(({ name }) => candidates.includes(name))
    .flatMap((role) => {
      const verbs = (['read', 'write'] as const).filter((may) => role[may].includes(LOGIN_COLLECTIONS));
      const flags = verbs.map((may) => `--${may} ${shellQuote(LOGIN_COLLECTIONS)}`).join(' ');
      return verbs.length === 0 ? [] : `\`npx kvorum role revoke ${shellQuote(role.name)} ${flags}\``;
    });
  if (commands.length === 0) return { check, state: 'ready', detail: "no service's role has them unasked" };
  const request = `A service that uses better-auth needs \`${formatRequest(['better-auth'])}\` in ${file}`;
  const detail = `services can read all login sessions. ${request}. For each other one, run: ${commands.join('; ')}`;
  return { check, state: 'note', detail };
}
