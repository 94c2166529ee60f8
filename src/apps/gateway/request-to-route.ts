import type { ServerCall } from '../../http/forwarding/server-call.ts';
import type { RoutedRequest } from '../../routing/gateway-route.ts';
import { escapedSearch, normalizeHost, type RequestTarget } from '../../routing/request-target.ts';
import type { GatewayRefusal } from './proxy/gateway-problem.ts';

/** The methods that the gateway supports. */
export const METHODS = 'GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS';

/** Returns the rejection for a request that no route or service may handle. */
export function requestRefusal(call: ServerCall): GatewayRefusal | undefined {
  // Reject TRACE: a service would echo the gateway's identity headers in its response, where scripts could read them.
  if (call.method === 'TRACE')
    return { code: 'wrong-method', detail: 'TRACE is not allowed', headers: { allow: METHODS } };
  if (call.header('expect') === undefined) return undefined;
  return { code: 'expectation-failed', detail: 'the only supported expectation is 100-continue' };
}

/** The parts of a request that routes match on. The headers and the query are parsed lazily. */
export class RequestToRoute implements RoutedRequest {
  readonly method: string;
  readonly host: string;
  readonly path: string;
  /** Names of the headers that affected the choice of route, formatted for `Vary`. Undefined if none did. */
  vary: string | undefined;
  readonly #call: ServerCall;
  readonly #search: string;
  #query: URLSearchParams | undefined;

  constructor(call: ServerCall, { path, search }: RequestTarget) {
    this.method = call.method;
    this.host = normalizeHost(call.head.authority);
    this.path = path;
    this.#call = call;
    this.#search = search;
  }

  get headers(): RoutedRequest['headers'] {
    return this.#call.headers;
  }

  noteChoice(header: string): void {
    if (this.vary === undefined) this.vary = header;
    else if (!this.vary.split(', ').includes(header)) this.vary += `, ${header}`;
  }

  get query(): URLSearchParams {
    this.#query ??= new URLSearchParams(escapedSearch(this.#search));
    return this.#query;
  }
}
