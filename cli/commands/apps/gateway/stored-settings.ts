import { DEFAULT_DOCUMENT } from '../../../../src/apps/shared/default-document.ts';
import type { StoredSettings } from '../../../../src/core/machine/features/gateway/gateway-requests.ts';
import type { GatewaySettings } from '../../../../src/routing/gateway-settings.ts';
import { settingsIn } from '../../../../src/routing/stored-document.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { notFound } from '../../../output/failure.ts';
import { note } from '../../../output/output.ts';

/** The configuration that is live before the first `apply`. */
const INITIAL_SETTINGS: StoredSettings = {
  revision: 0,
  document: DEFAULT_DOCUMENT,
  author: '',
  message: '',
  appliedMs: 0,
};

/** Reads the live configuration. Before the first `apply`, it has the shop's routes and revision 0. */
export async function readLive({ client, call }: CliContext): Promise<StoredSettings> {
  return (await client.gateway.read(call)) ?? INITIAL_SETTINGS;
}

/** Reads the configuration of a revision. Throws CommandFailure NOT_FOUND if the revision is not retained. */
export async function readRevision({ client, call }: CliContext, revision: number): Promise<StoredSettings> {
  const found = await client.gateway.read({ ...call, revision });
  if (found === undefined)
    throw notFound(
      `there is no configuration revision ${revision}; \`npx kvorum gateway history\` lists the retained ones`,
    );
  return found;
}

/**
 * Returns the live configuration, to compare a new one with. If it fails validation, as one from a later release may,
 * an empty configuration is returned, so that the live one can still be replaced.
 */
export async function comparableSettings(live: StoredSettings): Promise<GatewaySettings> {
  const { findSettingsErrors } = await import('../../../../src/routing/checking/check-settings.ts');
  const settings = settingsIn(live);
  if (findSettingsErrors(settings, { isStored: true }).length === 0) return settings;
  note('the live configuration is from another release, so everything is shown as new');
  return {};
}
