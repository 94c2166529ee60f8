import { PROXY_CONTROLLED_FIELDS } from '../../http/field-names.ts';
import type { HeaderRules, RouteFilters } from '../gateway-route.ts';
import type { FilterSettings, HeaderSettings } from '../gateway-settings.ts';
import { listOf } from '../units.ts';

/** Headers that only the gateway may write, because services and the connection depend on them. */
const RESERVED_HEADERS =
  /^(?:host|expect|content-length|x-request-id|x-request-deadline-ms|x-forwarded-(?:for|proto|host|prefix)|x-kvorum-.*)$/;

// oxfmt-ignore
export const VARIABLE_NAMES = ['clientAddress', 'scheme', 'host', 'method', 'path', 'uri', 'requestId', 'route'] as const;
export type VariableName = (typeof VARIABLE_NAMES)[number];

/** A variable in a header value. The groups are its name, and the name of the request header that it reads, if any. */
export const VARIABLE: RegExp = new RegExp(
  `\\{\\{(${VARIABLE_NAMES.join('|')}|header\\.([\\w-]+))\\}\\}`,
  'g',
);

/** Whether the configuration may modify a header. */
export function isChangeable(name: string): boolean {
  const plain = canonicalName(name);
  return !RESERVED_HEADERS.test(plain) && !PROXY_CONTROLLED_FIELDS.has(plain);
}

/** Compiles the header rules of a route or a service. Rules that change nothing are omitted. */
export function compileHeaders({
  requestHeaders,
  responseHeaders,
}: Pick<FilterSettings, 'requestHeaders' | 'responseHeaders'>): Pick<
  RouteFilters,
  'requestHeaders' | 'responseHeaders'
> {
  const [request, response] = [requestHeaders, responseHeaders].map(rulesOf);
  return {
    ...(request !== undefined && { requestHeaders: request }),
    ...(response !== undefined && { responseHeaders: response }),
  };
}

function rulesOf({ set = {}, add = {}, remove }: HeaderSettings = {}): HeaderRules | undefined {
  const dropped = [...listOf(remove).map(canonicalPattern), ...Object.keys(set).map(canonicalName)];
  const added = [...Object.entries(set), ...Object.entries(add)].flatMap(([name, value]) => [
    name,
    // Each character of a header value represents one byte.
    Buffer.from(value.trim()).toString('latin1'),
  ]);
  if (dropped.length + added.length === 0) return undefined;
  return { dropped, added, ...(added.some((text) => text.search(VARIABLE) >= 0) && { hasVariables: true }) };
}

/** Merges rules whose variables are expanded, such as a service's (`first`) and a route's (`last`), which are applied last. */
export function joinRules(
  first: HeaderRules | undefined,
  last: HeaderRules | undefined,
): HeaderRules | undefined {
  if (first === undefined || last === undefined) return first ?? last;
  return { dropped: [...first.dropped, ...last.dropped], added: changeHeaders(first.added, last) };
}

/** Applies rules to headers, which are given as alternating names and values. */
export function changeHeaders(
  headers: readonly string[],
  { dropped, added }: HeaderRules,
): readonly string[] {
  const changed = [...added];
  for (let at = 0; at < headers.length; at += 2) {
    const name = headers[at] ?? '';
    const value = headers[at + 1] ?? '';
    if (!isListed(dropped, canonicalName(name))) changed.push(name, value);
  }
  return changed;
}

/** Describes rules in one line. */
export function describeHeaders({ dropped, added }: HeaderRules): string {
  const names = added.filter((_, at) => at % 2 === 0);
  const removed = dropped.filter((name) => !names.some((each) => canonicalName(each) === name));
  return [
    ...names.map((name, at) => `${name}: ${Buffer.from(added[at * 2 + 1] ?? '', 'latin1').toString()}`),
    ...removed.map((name) => `no ${name}`),
  ].join(', ');
}

/** Returns the name that all spellings of a header share. CGI servers map every character but letters and digits to `_`. */
export function canonicalName(name: string): string {
  return /[^a-z\d-]/.test(name) ? name.toLowerCase().replaceAll(/[^a-z\d-]/g, '-') : name;
}

/** Like `canonicalName`, for an item of a list of names, in which a trailing `*` is a wildcard. */
export function canonicalPattern(name: string): string {
  return name.endsWith('*') ? `${canonicalName(name.slice(0, -1))}*` : canonicalName(name);
}

/** Whether a list has a canonical name. A wildcard matches neither credentials nor the gateway's own headers. */
export function isListed(patterns: readonly string[], name: string): boolean {
  return patterns.some((each) =>
    each.endsWith('*')
      ? name.startsWith(each.slice(0, -1)) && isChangeable(name) && !isCredential(name)
      : each === name,
  );
}

/** Returns each `{{header.NAME}}` of rules: the name as written, and that of the header whose value contains it. */
export function headerVariablesIn(
  rules: HeaderRules | undefined,
): readonly (readonly [read: string, written: string])[] {
  if (rules?.hasVariables !== true) return [];
  return rules.added.flatMap((text, at) =>
    [...text.matchAll(VARIABLE)].flatMap(([, , read]) =>
      read === undefined ? [] : [[read, rules.added[at - 1] ?? ''] as const],
    ),
  );
}

/** Whether clients send their own credentials in a header, given its canonical name. */
export function isCredential(name: string): boolean {
  return name === 'authorization' || name === 'cookie';
}
