/** Checks the live gateway configuration for the lost guards that `gateway apply` refuses. */

import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import { describeSettingsIssue } from '../../../../src/lib/config/settings-error.ts';
import { settingsIn } from '../../../../src/routing/stored-document.ts';
import { GATEWAY_NAME } from '../../../../src/service/gateway-name.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { deniedCheck, type UpgradeCheck } from './upgrade-checks.ts';

const CHECK = 'guards';

const EFFECTS = {
  all: 'admits every session despite its `scopes`: add `roles`, or `roles: []` if sessions need none',
  none: 'has `scopes` and no issuer, so upgraded gateways refuse its callers: require `roles` instead',
} as const;

/** Fails for routes that hide a guard, and for `scopes` that no caller has. It names the `scopes` that sessions evade. */
export async function checkGuards(cli: Pick<CliContext, 'client' | 'call'>): Promise<UpgradeCheck> {
  return (await ifAllowed(findLostGuards(cli))) ?? deniedCheck(CHECK);
}

async function findLostGuards({ client, call }: Pick<CliContext, 'client' | 'call'>): Promise<UpgradeCheck> {
  const [{ findSettingsErrors }, { lostGuardErrors }, { findIneffectiveScopes }] = await Promise.all([
    import('../../../../src/routing/checking/check-settings.ts'),
    import('../../../../src/routing/checking/lost-guards.ts'),
    import('../../../../src/routing/checking/ineffective-scopes.ts'),
  ]);
  const [live, gateways] = await Promise.all([
    client.gateway.read(call),
    client.registry.lookup(GATEWAY_NAME, call),
  ]);
  const settings = live === undefined ? {} : settingsIn(live);
  if (findSettingsErrors(settings, { isStored: true }).length > 0)
    return { check: CHECK, state: 'wait', detail: 'could not check: the configuration is invalid' };
  const routes = lostGuardErrors(settings).map(describeSettingsIssue);
  const scopes = findIneffectiveScopes(settings);
  const notes = scopes.map(({ policies, admits }) => `the policy ${policies.join(' + ')} ${EFFECTS[admits]}`);
  if (gateways.some(({ meta }) => meta['config'] === 'file'))
    notes.push('a gateway loads a file: check it with `npx kvorum gateway plan FILE --no-store`');
  const detail = [...routes, ...notes].join('; ');
  if (routes.length > 0 || scopes.some(({ admits }) => admits === 'none'))
    return { check: CHECK, state: 'wait', detail };
  if (notes.length > 0) return { check: CHECK, state: 'note', detail };
  return { check: CHECK, state: 'ready', detail: 'no route or policy loses a guard' };
}
