import { hash } from 'node:crypto';
import { durationText } from '../../../lib/text/duration.ts';
import { describeHeaders } from '../../../routing/filters/header-rules.ts';
import type { ForwardAuthRules, RouteFilters } from '../../../routing/gateway-route.ts';

/** Describes a route's filters by their configuration names. Absent filters are empty strings. */
export function describeFilters({
  errorPages = {},
  replacesErrors = false,
  isInMaintenance = false,
  requestHeaders,
  responseHeaders,
  compresses = false,
  mirrors = [],
  mirrorBytesMax,
  addresses,
  forwardAuth,
}: RouteFilters): Readonly<Record<string, string>> {
  return {
    allow: addresses?.allow?.join(', ') ?? '',
    deny: addresses?.deny.join(', ') ?? '',
    forwardAuth: forwardAuth === undefined ? '' : describeForwardAuth(forwardAuth),
    requestHeaders: requestHeaders === undefined ? '' : describeHeaders(requestHeaders),
    responseHeaders: responseHeaders === undefined ? '' : describeHeaders(responseHeaders),
    compress: compresses ? 'yes' : '',
    mirror: mirrors
      .map(({ service, share }) => `${service} ${Number((share * 100).toPrecision(3))} %`)
      .join(', '),
    mirrorMaxBody: mirrorBytesMax === undefined ? '' : `${mirrorBytesMax} bytes`,
    errorPages: Object.entries(errorPages)
      .map(([status, page]) => `${status} (${describePage(page)})`)
      .join(', '),
    interceptErrors: replacesErrors ? 'yes' : '',
    maintenance: isInMaintenance ? 'yes' : '',
  };
}

function describeForwardAuth({ service, path, headers, timeoutMs }: ForwardAuthRules): string {
  const sets = headers.length === 0 ? '' : `, sets ${headers.join(', ')}`;
  return `${service} ${path} within ${durationText(timeoutMs)}${sets}`;
}

/** Identifies a page by its length and a hash prefix, so that any change is visible. */
export function describePage(page: string): string {
  const digest = hash('sha256', page).slice(0, 8);
  return `${page.length} characters, ${digest}`;
}
