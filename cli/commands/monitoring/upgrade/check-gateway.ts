/** Checks that the gateways of this release accept the live configuration, and keep serving what they serve now. */

import type { GatewaySettings } from '../../../../src/apps/gateway/gateway-settings.ts';
import { SHOP_ROUTES } from '../../../../src/apps/gateway/routes/shop-route-settings.ts';
import { settingsIn } from '../../../../src/apps/gateway/settings/stored-document.ts';
import { SHOP_MARK } from '../../../../src/apps/shared/shop-mark.ts';
import { ifAllowed } from '../../../../src/client/if-allowed.ts';
import type { ServiceInstance } from '../../../../src/core/machine/features/registry/registry-types.ts';
import { formatHostPort } from '../../../../src/lib/text/format-host-port.ts';
import { isLoopback } from '../../../../src/lib/text/is-loopback.ts';
import { isEarlierGateway } from '../../../../src/service/gateway-metadata.ts';
import { GATEWAY_NAME } from '../../../../src/service/gateway-name.ts';
import { REQUESTS_REPORT, selfReportPort } from '../../../../src/service/self-reports.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { deniedCheck, type UpgradeCheck } from './upgrade-checks.ts';

type Lookup = (service: string) => Promise<readonly ServiceInstance[]>;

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
  const { findSettingsErrors } =
    await import('../../../../src/apps/gateway/settings/checking/check-settings.ts');
  const settings = live && settingsIn(live);
  const errors = findSettingsErrors(settings ?? {}).map(({ path, detail }) => `${path.join('.')} ${detail}`);
  if (errors.length > 0)
    return { check, state: 'wait', detail: `${errors.join('; ')}: correct this, and ${APPLY}` };
  const lookup: Lookup = (service) => client.registry.lookup(service, call);
  const earlier = (await lookup(GATEWAY_NAME)).filter(isEarlierGateway);
  const ready = live === undefined ? 'no configuration is stored' : 'its configuration is valid';
  if (earlier.length === 0) return { check, state: 'ready', detail: ready };
  const tasks = [
    ...(await findUnnamedShopServices(settings, lookup)),
    ...(await findPlainInstances(settings ?? {}, lookup)),
    ...findPublicMetrics(earlier),
  ];
  if (tasks.length > 0) return { check, state: 'wait', detail: tasks.join('; ') };
  if (Object.keys(settings?.consumers ?? {}).length === 0) return { check, state: 'ready', detail: ready };
  return {
    check,
    state: 'note',
    detail: "services will not get consumers' API keys: let them use `callerOf`",
  };
}

/** Finds the services that only the shop's routes publish, where those routes will no longer reach them. */
async function findUnnamedShopServices(
  settings: GatewaySettings | undefined,
  lookup: Lookup,
): Promise<readonly string[]> {
  if (settings?.shop !== undefined) return [];
  const names = [...new Set(SHOP_ROUTES.map(({ to }) => to))];
  const instances = (await Promise.all(names.map(lookup))).flat();
  const registered = instances.filter(({ meta }) => settings !== undefined || meta[SHOP_MARK] !== 'true');
  const fixed = names.filter((name) => settings?.services?.[name]?.urls !== undefined);
  const lost = [...new Set([...registered.map(({ service }) => service), ...fixed])];
  if (lost.length === 0) return [];
  return [
    `the shop's routes will no longer reach ${lost.join(', ')}: set \`shop\` to true or false, and ${APPLY}`,
  ];
}

/** Finds the services with `tls` that the gateway now reaches over plain HTTP. */
async function findPlainInstances(
  { services = {} }: GatewaySettings,
  lookup: Lookup,
): Promise<readonly string[]> {
  const tasks: string[] = [];
  for (const [name, { tls }] of Object.entries(services)) {
    if (tls === undefined || tls.required !== undefined) continue;
    if ((await lookup(name)).some(({ meta }) => meta['scheme'] !== 'https'))
      tasks.push(
        `an instance of ${name} declares no TLS: set \`services.${name}.tls.required\` to true or false, and ${APPLY}`,
      );
  }
  return tasks;
}

function findPublicMetrics(gateways: readonly ServiceInstance[]): readonly string[] {
  const addresses = gateways
    .filter((each) => !isLoopback(each.address) && selfReportPort(each, REQUESTS_REPORT) === each.port)
    .map(({ address, port }) => formatHostPort(address, port));
  if (addresses.length === 0) return [];
  return [
    `${addresses.join(', ')} will serve no metrics, reports or dashboard: set --metrics-port, and scrape that port`,
  ];
}
