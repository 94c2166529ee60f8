import { Type } from 'typebox';
import { DOCS_POLICY, docsPage } from './docs-page.ts';
import { type ApiInfo, openApi } from './openapi.ts';
import { type Gate, type Route, route, type RouteDescription, type RouteResponse } from './route.ts';

const ANYONE: Gate<undefined> = { who: undefined, admit: async () => undefined };

/** Returns the API documentation by path: `/openapi.json` for tools, and `/docs` for people. */
export function docsResponses(
  info: ApiInfo,
  routes: readonly RouteDescription[],
): ReadonlyMap<string, RouteResponse> {
  const page = docsPage(info, routes);
  const write: RouteResponse['write'] = async (response) => {
    response.writeHead(200, {
      'content-type': 'text/html; charset=utf-8',
      'content-security-policy': DOCS_POLICY,
      'referrer-policy': 'no-referrer',
    });
    response.end(page);
  };
  return new Map<string, RouteResponse>([
    ['/openapi.json', { status: 200, body: JSON.stringify(openApi(info, routes)) }],
    ['/docs', { status: 200, write }],
  ]);
}

/** Creates the routes of `docsResponses`. */
export function docsRoutes(info: ApiInfo, routes: readonly Route[]): readonly Route[] {
  return Array.from(docsResponses(info, routes), ([path, response]) =>
    route({
      method: 'GET',
      path,
      summary: 'Get the API documentation',
      gate: ANYONE,
      answers: { 200: Type.Unknown() },
      handle: async () => response,
    }),
  );
}
