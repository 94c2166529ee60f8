import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import type { CallerSettings } from '../../../../src/apps/gateway/guards/caller-authenticator.ts';
import { createGuard, type GatewayGuard } from '../../../../src/apps/gateway/guards/create-guard.ts';
import type { Client } from '../../../../src/client/client.ts';
import type { GatewayRoute, RouteGuards } from '../../../../src/routing/gateway-route.ts';
import { clientOf, setUp } from '../../../client/fixture.ts';
import type { ScriptedCluster } from '../../../client/scripted-cluster.ts';
import { listen } from '../../../service/fixture.ts';

/** Header that overrides the address from which a request appears to come. */
const ADDRESS_HEADER = 'x-test-address';

export interface TestGate {
  readonly cluster: ScriptedCluster;
  readonly client: Client;
  readonly guard: GatewayGuard;
  readonly url: string;
  /** Configuration used for the next request. */
  settings: CallerSettings;
  route: GatewayRoute;
  /** Routes that have other versions. */
  versioned: ReadonlySet<GatewayRoute>;
  readonly problems: readonly string[];
  /** Sends a request, and returns the guard's decision. */
  ask(headers?: Readonly<Record<string, string>>, method?: string): Promise<GateReply>;
}

export interface GateReply {
  readonly status: number;
  readonly headers: Headers;
  // oxlint-disable-next-line typescript/no-explicit-any -- tests compare it with what they expect
  readonly body: any;
}

/**
 * Starts a server that responds with a guard's decision on each request: 200 if it is allowed.
 *
 * @param peer - fixture of another gateway, whose store this one shares
 * @param keep - file for the keys with which the gateway authenticates to services
 */
export async function startGate(
  guards: Partial<RouteGuards>,
  settings: CallerSettings = {},
  peer?: TestGate,
  keep?: string,
): Promise<TestGate> {
  const { cluster, client } =
    peer === undefined ? await setUp(1) : { cluster: peer.cluster, client: clientOf(peer.cluster.endpoints) };
  const problems: string[] = [];
  const guard = createGuard({
    client,
    settings: {
      get table() {
        return gate.settings;
      },
      isUnknown: false,
      isDenied: false,
    },
    ...(keep !== undefined && { keep }),
    onProblem: (problem) => problems.push(problem),
  });
  onTestFinished(() => guard.close());
  const respond = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const address = request.headers[ADDRESS_HEADER] ?? '192.0.2.1';
    const decision = await guard.admit(request, gate.route, String(address), gate);
    const { kind, headers } = decision;
    response.writeHead(kind === 'admitted' ? 200 : decision.status, headers);
    const url = request.url ?? '/';
    const forwarded =
      kind === 'admitted' ? decision.callerHeaders?.(request.method ?? 'GET', url) : undefined;
    response.end(JSON.stringify({ ...decision, headers: undefined, forwarded }));
    if (kind === 'admitted') decision.onStatus?.(200);
  };
  const server = await listen((request, response) => void respond(request, response));
  // On a busy host, more than the default 5 s may pass between two requests.
  server.keepAliveTimeout = 0;
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const gate: TestGate = {
    cluster,
    client,
    guard,
    url,
    settings,
    problems,
    route: routeWith(guards),
    versioned: new Set(),
    ask: async (headers = {}, method = 'GET') => {
      const response = await fetch(`${url}/orders/1`, { method, headers });
      const text = await response.text();
      return {
        status: response.status,
        headers: response.headers,
        body: text === '' ? undefined : JSON.parse(text),
      };
    },
  };
  return gate;
}

export function routeWith(guards: Partial<RouteGuards>, rest: Partial<GatewayRoute> = {}): GatewayRoute {
  return {
    name: '/orders/*',
    targets: [{ service: 'orders', share: 1 }],
    strip: '',
    allowsEncodedSlashes: false,
    timeoutMs: 15_000,
    bodyBytesMax: Infinity,
    guards: { auth: [], roles: [], scopes: [], limits: [], origins: [], ...guards },
    ...rest,
  };
}

export function bearer(token: string): { readonly authorization: string } {
  return { authorization: `Bearer ${token}` };
}
