import type { GatewayRoute } from './gateway-route.ts';

/** Describes a route's destination: a service, several with their shares, or a redirect. */
export function destinationOf({ targets, redirect, redirectStatus }: GatewayRoute): string {
  if (redirect !== undefined)
    return `redirect to ${redirect}${redirectStatus === undefined ? '' : ` with ${redirectStatus}`}`;
  if (targets.length === 1) return targets.map(({ service }) => service).join('');
  return targets
    .map(({ service, share }) => `${service} ${Number((share * 100).toPrecision(3))} %`)
    .join(', ');
}
