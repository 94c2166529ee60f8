/** Converts between a gateway configuration and the document that the store holds. */

import { isRecord } from '../lib/base/is-object.ts';
import { readYesNo } from '../lib/text/read-yes-no.ts';
import type { GatewaySettings } from './gateway-settings.ts';

/** Parses a stored document without validating it. It may have any value of the fields that `dropFixedFields` names. */
export function settingsIn({ document }: { readonly document: string }): GatewaySettings {
  return dropFixedFields(JSON.parse(document), () => true) as GatewaySettings;
}

/** Returns the content of a file without the fields that only state what gateways always do. */
export function withoutFixedFields(value: unknown): unknown {
  return dropFixedFields(value, (given, fixed) => readYesNo(String(given)) === fixed);
}

/** Removes `sharedKey`, which is always false, and each policy's `hideKeys`, which is always true. */
function dropFixedFields(value: unknown, drops: (given: unknown, fixed: boolean) => boolean): unknown {
  const without = (fields: unknown, name: string, fixed: boolean): unknown => {
    if (!isRecord(fields) || !drops(fields[name], fixed)) return fields;
    const { [name]: _, ...rest } = fields;
    return rest;
  };
  const settings = without(value, 'sharedKey', false);
  if (!isRecord(settings) || !isRecord(settings['policies'])) return settings;
  const policies = Object.entries(settings['policies']).map(
    ([name, policy]) => [name, without(policy, 'hideKeys', true)] as const,
  );
  return { ...settings, policies: Object.fromEntries(policies) };
}
