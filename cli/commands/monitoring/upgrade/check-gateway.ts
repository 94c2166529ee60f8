/** Checks that the gateways of this release accept the live configuration. */

import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import { settingsIn } from '../../../../src/routing/stored-document.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { deniedCheck, type UpgradeCheck } from './upgrade-checks.ts';

const APPLY = 'run `npx kvorum gateway apply FILE`';

export async function checkGateway(cli: Pick<CliContext, 'client' | 'call'>): Promise<UpgradeCheck> {
  return (await ifAllowed(findGatewayTasks(cli))) ?? deniedCheck('gateway');
}

async function findGatewayTasks({
  client,
  call,
}: Pick<CliContext, 'client' | 'call'>): Promise<UpgradeCheck> {
  const check = 'gateway';
  const live = await client.gateway.read(call);
  if (live === undefined) return { check, state: 'ready', detail: 'no configuration is stored' };
  const { findSettingsErrors } = await import('../../../../src/routing/checking/check-settings.ts');
  const settings = settingsIn(live);
  const errors = findSettingsErrors(settings, { isStored: true }).map(
    ({ path, detail }) => `${path.join('.')} ${detail}`,
  );
  if (errors.length > 0)
    return { check, state: 'wait', detail: `${errors.join('; ')}: correct this, and ${APPLY}` };
  return { check, state: 'ready', detail: 'its configuration is valid' };
}
