/**
 * The checks that a gateway configuration passes before it is stored. The client loads this file on first use.
 *
 * This directory has what those checks share with a running gateway: the configuration's types and schema, and the
 * routing table. A route that hides a guard can be found only with the table that will route the requests.
 */

import { SettingsError } from '../lib/config/settings-error.ts';
import { checkSettings } from './checking/check-settings.ts';
import { describeFailedSample, failedSamples } from './checking/failed-samples.ts';
import type { GatewaySettings } from './gateway-settings.ts';
import { compileSettings } from './routes/compile-settings.ts';
import { settingsIn, withoutFixedFields } from './stored-document.ts';

const NEW_DOCUMENT = 'the configuration';

/**
 * Checks a new configuration, as JSON.
 *
 * @throws SettingsError if gateways would reject it, if it loses a guard, or if one of its `samples` fails
 */
export function checkNewDocument(document: string): void {
  const settings = checkSettings(withoutFixedFields(JSON.parse(document)), NEW_DOCUMENT);
  if (settings.samples === undefined) return;
  const issues = failedSamples(settings, compileSettings(settings, { revision: 0 })).map((sample) => ({
    path: ['samples'],
    detail: describeFailedSample(sample),
  }));
  if (issues.length > 0) throw new SettingsError(NEW_DOCUMENT, issues);
}

/**
 * Returns the configuration of a revision that is to become live again. It may have been stored under other rules.
 *
 * @throws SettingsError if gateways would reject it, or if it loses a guard
 */
export function checkRevision(stored: {
  readonly revision: number;
  readonly document: string;
}): GatewaySettings {
  return checkSettings(settingsIn(stored), `revision ${stored.revision}`);
}
