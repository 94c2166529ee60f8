/** Checks a site's services against the rule that each gets only what its entry asks for. */

import type { LoadedSite } from '../../../../cluster/site/resolve-site.ts';
import { formatRequest } from '../../../../cluster/site/service-access.ts';
import { LOGIN_COLLECTIONS, serviceRoleName } from '../../../../cluster/site/site-roles.ts';
import type { PlannedProgram } from '../../../../cluster/site/supervised-program.ts';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import { shellQuote } from '../../../../src/lib/text/shell-quote.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { loadSiteHosts } from './load-site-hosts.ts';
import { deniedCheck, type UpgradeCheck } from './upgrade-checks.ts';

type Cli = Pick<CliContext, 'client' | 'call'>;

/** Fails on the services that will not start, and names the secrets that the others lose. */
export async function checkServices(file: string): Promise<UpgradeCheck> {
  const check = 'services';
  const sites = await loadSiteHosts(file);
  if (sites === undefined)
    return { check, state: 'unknown', detail: `could not check the services of ${file}` };
  if (sites.length === 0)
    return { check, state: 'ready', detail: `this host has no ${file}; name a site's file with --config` };
  const programs = sites.flatMap((site) => site.programs);
  const refusals = programs.flatMap(({ name, access }) =>
    access?.refusal === undefined ? [] : `${name} will not start: ${access.refusal}`,
  );
  const losses = programs.flatMap((program) => describeLoss(program) ?? []);
  const detail = [...new Set([...refusals, ...losses])].join('; ');
  if (detail === '') return { check, state: 'ready', detail: 'none loses a secret' };
  return { check, state: refusals.length > 0 ? 'wait' : 'note', detail };
}

function describeLoss({ name, access }: PlannedProgram): string | undefined {
  if (access === undefined || access.refusal !== undefined || access.withheld.length === 0) return undefined;
  const { grants, withheld } = access;
  const request = formatRequest([...grants, ...withheld.map(({ grant }) => grant)]);
  return `${name} does not get ${withheld.map((secret) => secret.name).join(', ')}: if it needs that, add \`${request}\``;
}

/** Names the commands that take the collections of better-auth from the roles whose services do not ask for them. */
export async function checkLogins({ client: { auth }, call }: Cli, file: string): Promise<UpgradeCheck> {
  const check = 'logins';
  const found = await ifAllowed(Promise.all([auth.users(call), auth.roles(call)]));
  if (found === undefined) return deniedCheck(check);
  const [users, roles] = found;
  const asking = loginUsersOf((await loadSiteHosts(file)) ?? []);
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

function loginUsersOf(sites: readonly LoadedSite[]): readonly string[] {
  return sites.flatMap(({ authentication }) => authentication?.loginUsers ?? []);
}
