import { Type } from 'typebox';
import { DOCS_POLICY, docsPage } from './docs-page.ts';
import { type ApiInfo, openApi } from './openapi.ts';
import { type Gate, type Route, route, type RouteDescription, type RouteResponse } from './route.ts';

const ANYONE: Gate<undefined> = { who: undefined, admit: async () => undefined };

/** Header with the path prefix that a proxy has stripped. */
export const PREFIX_HEADER = 'x-forwarded-prefix';
/** A path that cannot be read as the name of another host. */
const PREFIX = /^(?:\/[\w.~%!$&'()*+;=:@-]+)+(?=\/?$)/;

/** Returns the response for a value of `PREFIX_HEADER`. */
export type DocsResponse = (prefix: unknown) => RouteResponse;

/** Returns the API documentation by path: `/openapi.json` for tools, and `/docs` for people. */
export function docsResponses(
  title: string,
  info: ApiInfo,
  routes: readonly RouteDescription[],
): ReadonlyMap<string, DocsResponse> {
  const document = openApi(info, routes);
  const json = JSON.stringify(document);
  const describe: DocsResponse = (prefix) => {
    const [url] = PREFIX.exec(String(prefix)) ?? [];
    return { status: 200, body: url === undefined ? json : { ...document, servers: [{ url }] } };
  };
  let page: string | undefined;
  const write: RouteResponse['write'] = async (response) => {
    page ??= docsPage(title, document);
    response.writeHead(200, {
      'content-type': 'text/html; charset=utf-8',
      'content-security-policy': DOCS_POLICY,
      'referrer-policy': 'no-referrer',
    });
    response.end(page);
  };
  return new Map<string, DocsResponse>([
    ['/openapi.json', describe],
    ['/docs', () => ({ status: 200, write })],
  ]);
}

/** Creates the routes of `docsResponses`. */
export function docsRoutes(title: string, info: ApiInfo, routes: readonly Route[]): readonly Route[] {
  return Array.from(docsResponses(title, info, routes), ([path, respond]) =>
    route({
      method: 'GET',
      path,
      summary: 'Get the API documentation',
      gate: ANYONE,
      responses: { 200: Type.Unknown() },
      headers: { [PREFIX_HEADER]: Type.Optional(Type.String()) },
      handle: async ({ headers }) => respond(headers[PREFIX_HEADER]),
    }),
  );
}
