/** Finds the parts of a configuration that cannot do what they say. They are no errors, so a stored one keeps loading. */

import { nearestWord } from '../../../lib/base/nearest-word.ts';
import {
  canonicalName,
  headerVariablesIn,
  VARIABLE,
  VARIABLE_NAMES,
  type VariableName,
} from '../../../routing/filters/header-rules.ts';
import type {
  GatewayRoute,
  GatewayService,
  HeaderRules,
  RouteTable,
} from '../../../routing/gateway-route.ts';
import type {
  GatewaySettings,
  PolicySettings,
  RouteSettings,
  ServiceSettings,
} from '../../../routing/gateway-settings.ts';
import { listOf } from '../../../routing/units.ts';
import { headerSource } from '../filters/header-variables.ts';
import { isReserved } from '../proxy/request-headers.ts';

/** A variable that is not replaced, and what to write instead. */
export interface LiteralVariable {
  readonly variable: string;
  readonly advice: string;
}

type Section = RouteSettings & Pick<PolicySettings & ServiceSettings, 'health'>;

/** Variables of Kvorum, nginx, Traefik and Caddy, such as `$host`, `${1}`, `{uri}` or `{{.Host}}`. */
const ANY_VARIABLE = /\$(?:\w+|\{\w+\})|\{\{[^{}"]+\}\}|\{[\w.-]+\}/g;
const PAGE_VARIABLES = ['status', 'title', 'detail', 'requestId'];

/** What other proxies, and the headers that the gateway writes, call the variables. */
const ALIASES: Readonly<Partial<Record<VariableName, RegExp>>> = {
  clientAddress: /^(?:(?:client|remote|x?real)(?:ip|addr|address|host)|ip|.*forwardedfor)$/,
  scheme: /^(?:xforwarded)?proto(?:col)?$/,
  host: /^(?:(?:http|xforwarded)host|hostname|servername)$/,
  method: /^requestmethod$/,
  uri: /^(?:requesturi|url)$/,
  requestId: /^x?requestid$/,
};

/** Returns the warnings about a configuration, one sentence each. */
export function settingsWarnings(table: RouteTable): readonly string[] {
  const { settings } = table;
  const warnings = [
    ...literalVariables(settings).map(({ variable, advice }) => `sent literally: ${variable}; ${advice}`),
    ...emptyVariables(table),
    ...sectionsOf(settings).flatMap(literalWildcards),
    ...table.routes.flatMap((route) => unpinnedForwardAuth(route, table)),
  ];
  return [...new Set(warnings)];
}

function unpinnedForwardAuth({ filters }: GatewayRoute, table: RouteTable): readonly string[] {
  const name = filters?.forwardAuth?.service;
  if (name === undefined || table.serviceOf(name).urls.length > 0) return [];
  return [`forwardAuth trusts any application that registers as ${name}; set services.${name}.urls`];
}

/** Returns the variables that are unknown, or in a field that has none. */
export function literalVariables(settings: GatewaySettings): readonly LiteralVariable[] {
  const sections = sectionsOf(settings);
  const pages = [settings, ...sections].flatMap(({ errorPages = {} }) => Object.values(errorPages));
  return [
    ...sections.flatMap((each) => [...inPlainFields(each), ...inHeaders(each)]),
    ...pages.flatMap(inPage),
  ];
}

function sectionsOf({ routes = [], policies = {}, services = {} }: GatewaySettings): readonly Section[] {
  return [...routes, ...Object.values(policies), ...Object.values(services)];
}

function inPlainFields(section: Section): readonly LiteralVariable[] {
  const { redirect, rewrite = [], forwardAuth, health, headers = {}, cookies = {}, query = {} } = section;
  const targets = typeof rewrite === 'string' ? [rewrite] : rewrite.map(({ to }) => to);
  const fields: readonly (readonly [texts: readonly string[], advice: string])[] = [
    [
      listOf(redirect),
      '`redirect` has no variables: it keeps the path if it has none, and replaces a trailing `/*`',
    ],
    [
      targets.map((to) => to.replaceAll(/\{\w+\}/g, '/')),
      '`rewrite` has only captures such as `{id}`, and `/*`',
    ],
    [
      listOf(forwardAuth?.path),
      '`forwardAuth` has no variables: its service gets X-Forwarded-Host and X-Forwarded-Uri',
    ],
    [listOf(health), '`health` has no variables'],
    [[headers, cookies, query].flatMap(Object.values<string>), "a route's conditions have no variables"],
  ];
  return fields.flatMap(([texts, advice]) =>
    texts.flatMap(variablesIn).map((variable) => ({ variable, advice })),
  );
}

function inHeaders({ requestHeaders, responseHeaders }: Section): readonly LiteralVariable[] {
  return [requestHeaders, responseHeaders]
    .flatMap((rules) => [...Object.values(rules?.set ?? {}), ...Object.values(rules?.add ?? {})])
    .flatMap((text) => variablesIn(text.replaceAll(VARIABLE, ' ')))
    .map((variable) => ({ variable, advice: adviceFor(variable) }));
}

function inPage(page: string): readonly LiteralVariable[] {
  return [...page.matchAll(/\{\{([\w. ]+)\}\}/g)].flatMap(([variable, name = '']) => {
    if (PAGE_VARIABLES.includes(name)) return [];
    const nearest = nearestWord(name.trim(), PAGE_VARIABLES);
    return {
      variable,
      advice: nearest === undefined ? `error pages have ${braced(PAGE_VARIABLES)}` : `write {{${nearest}}}`,
    };
  });
}

function variablesIn(text: string): readonly string[] {
  return text.match(ANY_VARIABLE) ?? [];
}

function adviceFor(variable: string): string {
  const name = variable.replaceAll(/^[${. ]+|[} ]+$/g, '');
  const [, header] = /^(?:http_|(?:http\.request\.)?headers?\.)([\w-]+)$/i.exec(name) ?? [];
  const meant =
    header === undefined || isReserved(canonicalName(header))
      ? variableFor(header ?? name)
      : `header.${canonicalName(header)}`;
  return meant === undefined
    ? `headers have ${braced([...VARIABLE_NAMES, 'header.NAME'])}`
    : `write {{${meant}}}`;
}

function variableFor(name: string): string | undefined {
  const letters = name.toLowerCase().replaceAll(/[^a-z]/g, '');
  return VARIABLE_NAMES.find((each) => ALIASES[each]?.test(letters)) ?? nearestWord(letters, VARIABLE_NAMES);
}

function braced(names: readonly string[]): string {
  return names.map((name) => `{{${name}}}`).join(', ');
}

/** Finds each `{{header.NAME}}` that has no source on any of the routes to which its rule applies. */
function emptyVariables(table: RouteTable): readonly string[] {
  const hasSource = new Map<string, boolean>();
  const note = (
    location: string,
    rules: HeaderRules | undefined,
    route: GatewayRoute,
    service?: GatewayService,
  ): void => {
    for (const [read, written] of headerVariablesIn(rules)) {
      const meant = isReserved(canonicalName(read)) ? variableFor(read) : undefined;
      const advice =
        meant === undefined ? `list ${read} in the \`headers\` of \`forwardAuth\`` : `write {{${meant}}}`;
      const warning = `always empty: {{header.${read}}} in ${written} of ${location}, since clients may not set it; ${advice}`;
      hasSource.set(
        warning,
        hasSource.get(warning) === true || headerSource(read, written, route, service) !== undefined,
      );
    }
  };
  for (const route of table.routes) {
    const services = route.targets.map(({ service }) => table.serviceOf(service));
    for (const field of ['requestHeaders', 'responseHeaders'] as const)
      for (const service of services.length === 0 ? [undefined] : services) {
        note(`the route ${route.name}`, route.filters?.[field], route, service);
        note(`the service ${service?.name}`, service?.[field], route, service);
      }
  }
  return [...hasSource].flatMap(([warning, isFilled]) => (isFilled ? [] : warning));
}

function literalWildcards({
  forwardAuth,
  requestHeaders,
  responseHeaders,
  headers,
}: Section): readonly string[] {
  const rules = [requestHeaders, responseHeaders];
  const lists = [forwardAuth?.headers, ...rules.map((each) => each?.remove)].flatMap((names) =>
    listOf(names),
  );
  const single = [headers, ...rules.flatMap((each) => [each?.set, each?.add])].flatMap((each) =>
    Object.keys(each ?? {}),
  );
  return [
    ...lists.filter((name) => name.slice(0, -1).includes('*')),
    ...single.filter((name) => name.includes('*')),
  ].map(
    (name) =>
      `not a wildcard: ${name}; \`*\` works only at the end of a name, in \`remove\` and in the \`headers\` of \`forwardAuth\``,
  );
}
