import { INHERIT_VARIABLE } from '../../../../cluster/site/service-access.ts';
import type { SiteHosts } from './load-site-hosts.ts';
import type { UpgradeCheck } from './upgrade-checks.ts';

/** Names the services that do not inherit the variables of Kvorum's sections, since their entries do not ask for them. */
export function checkVariables({ file, hosts }: SiteHosts): UpgradeCheck {
  const check = 'variables';
  if (hosts === undefined)
    return { check, state: 'unknown', detail: `could not check: ${file} does not load` };
  const losses = hosts
    .flatMap(({ programs }) => programs)
    .flatMap(({ name, access: { withheldVariables = [] } = {} }) =>
      withheldVariables.length === 0 ? [] : `${name} does not inherit ${withheldVariables.join(' ')}`,
    );
  if (losses.length === 0) return { check, state: 'ready', detail: 'none is withheld from a service' };
  const advice = `If a service needs any, add \`environment: { ${INHERIT_VARIABLE}: NAME NAME }\` to its entry in ${file}`;
  return { check, state: 'note', detail: `${[...new Set(losses)].join('; ')}. ${advice}` };
}
