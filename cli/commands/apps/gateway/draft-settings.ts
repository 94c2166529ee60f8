import type { SettingsPlan } from '../../../../src/apps/gateway/plan/plan-settings.ts';
import { DOCUMENT_LENGTH_MAX } from '../../../../src/core/machine/features/gateway/gateway-requests.ts';
import { describeFailedSample } from '../../../../src/routing/checking/failed-samples.ts';
import type { GatewaySettings } from '../../../../src/routing/gateway-settings.ts';
import { SHOP_ROUTES } from '../../../../src/routing/routes/shop-route-settings.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { CommandFailure } from '../../../output/failure.ts';
import { note, print, printTable } from '../../../output/output.ts';
import { signs } from '../../../output/signs.ts';
import { comparableSettings, readLive } from './stored-settings.ts';

/** Maximum number of names printed on one line. */
const NAMES_MAX = 20;

/** A configuration that was read from a file but not yet applied, and the changes that applying it would make. */
export interface Draft {
  readonly settings: GatewaySettings;
  /** Revision of the live configuration that the file was compared with. */
  readonly base: number;
  readonly plan: SettingsPlan;
}

/** Reads a configuration file and compares it with the live configuration. Throws SettingsError with all its errors. */
export async function readDraft(cli: CliContext, file: string): Promise<Draft> {
  const { loadFile } = await import('../../../../src/apps/gateway/settings/reading/load-file.ts');
  const { planSettings } = await import('../../../../src/apps/gateway/plan/plan-settings.ts');
  const { servicesOf } = await import('../../../../src/routing/checking/name-errors.ts');
  const [services, live] = await Promise.all([cli.client.registry.services(cli.call), readLive(cli)]);
  // Until the first `apply`, the shop's routes are worth showing as removed only if there is a shop.
  const hasShop = services.some(({ service }) => SHOP_ROUTES.some(({ to }) => to === service));
  const before = live.revision > 0 || hasShop ? await comparableSettings(live) : {};
  // Services in live routes count as known, so that they are not reported as typos while they have no instances.
  const known = [...services.map(({ service }) => service), ...(before.routes ?? []).flatMap(servicesOf)];
  const settings = await loadFile(file, { services: known });
  await checkSize(settings, file);
  const passing = services.filter((each) => each.passing > 0).map(({ service }) => service);
  return { settings, base: live.revision, plan: planSettings(before, settings, passing) };
}

/** Rejects a configuration that is too large for the store, so that `gateway plan` fails whenever `gateway apply` would. */
async function checkSize(settings: GatewaySettings, file: string): Promise<void> {
  const { length } = JSON.stringify(settings);
  if (length <= DOCUMENT_LENGTH_MAX) return;
  const { SettingsError } = await import('../../../../src/lib/config/settings-error.ts');
  const detail = `has ${length} characters without comments and spaces, but the store accepts at most ${DOCUMENT_LENGTH_MAX}; gateways can load a larger file with \`--settings\``;
  throw new SettingsError(file, [{ path: [], detail }]);
}

/** Reads a configuration file without the store. All routes count as new, and no service is reported to lack instances. */
export async function readDraftOffline(file: string): Promise<Draft> {
  const { loadFile } = await import('../../../../src/apps/gateway/settings/reading/load-file.ts');
  const { planSettings } = await import('../../../../src/apps/gateway/plan/plan-settings.ts');
  const settings = await loadFile(file);
  return { settings, base: 0, plan: { ...planSettings({}, settings, []), withoutInstances: [] } };
}

/** Prints the changes on stdout, and warnings about them on stderr. */
export function printPlan(plan: SettingsPlan): void {
  const { shadowed, endless, open, builtIn, ended, starredOrigins, warnings, withoutInstances } = plan;
  printChanges(plan);
  for (const { route, by } of shadowed)
    note(`shadowed: ${route} loses requests to ${by}, which is more specific`);
  if (endless.length > 0) note(`redirect loop: ${formatNameList(endless)}`);
  const configured = open.filter((name) => !builtIn.includes(name));
  if (configured.length > 0) note(`open without authentication: ${formatNameList(configured)}`);
  if (builtIn.length > 0)
    note(
      `open without authentication, built in for the shop: ${builtIn.join(', ')}; \`shop: true\` adds them`,
    );
  if (ended.length > 0) note(`responds with 410, since its \`sunset\` has passed: ${formatNameList(ended)}`);
  if (starredOrigins.length > 0)
    note(
      `no page has the origin ${formatNameList(starredOrigins)}: a wildcard stands for subdomains, as in \`https://*.example.com\``,
    );
  for (const warning of warnings) note(warning);
  if (withoutInstances.length > 0) note(`no running instance of: ${formatNameList(withoutInstances)}`);
}

function formatNameList(names: readonly string[]): string {
  const others = names.length - NAMES_MAX;
  return `${names.slice(0, NAMES_MAX).join(', ')}${others > 0 ? ` and ${others} more; --json lists all` : ''}`;
}

/** Prints how routes and other fields change. */
export function printChanges({ changes, fields }: SettingsPlan): void {
  if (changes.length + fields.length === 0) print('nothing changes');
  if (changes.length > 0)
    printTable(
      ['CHANGE', 'ROUTE', 'DETAIL'],
      changes.map(({ change, route, detail }) => [change, route, withTerminalArrows(detail)]),
    );
  if (fields.length > 0)
    printTable(
      ['CHANGE', 'FIELD', 'DETAIL'],
      fields.map(({ change, field, detail }) => [change, field, withTerminalArrows(detail)]),
    );
}

function withTerminalArrows(detail: string): string {
  return detail.replaceAll(' → ', ` ${signs().arrow} `);
}

/** Throws CommandFailure SAMPLE_FAILED if a sample request in the configuration file would not get its expected result. */
export function checkSamples({ failedSamples }: SettingsPlan): void {
  if (failedSamples.length === 0) return;
  throw new CommandFailure(
    'SAMPLE_FAILED',
    EXIT.badUsage,
    failedSamples.map(describeFailedSample).join('\n  '),
    'Correct the routes or the samples; nothing was changed.',
  );
}
