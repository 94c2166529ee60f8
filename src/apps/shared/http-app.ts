import type { IncomingMessage, ServerResponse } from 'node:http';
import { performance } from 'node:perf_hooks';
import createRouter from 'find-my-way';
import type { CallOptions } from '../../client/options.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { nameRoute } from '../../service/name-route.ts';
import { currentContext } from '../../service/request-context.ts';
import { InputValidator, withFieldErrors } from './input-validator.ts';
import { isOverflowConnection } from './limit-connections.ts';
import { Problem, problemOf } from './problem.ts';
import { readBody } from './read-body.ts';
import type { Method, Route } from './route.ts';
import { sendRouteResponse, sendProblem } from './send-response.ts';
import type { ServerLimits } from './server-limits.ts';

export interface HttpAppOptions {
  readonly routes: readonly Route[];
  readonly limits: ServerLimits;
  /** Called with each unexpected error (a bug) and the id of its request. */
  readonly onBug: (error: unknown, requestId: string | undefined) => void;
  /** Called when the cluster refuses the server's own credentials, or they lack a permission. */
  readonly onDenied: (error: StoreError) => void;
}

interface Endpoint {
  readonly route: Route;
  readonly check: InputValidator;
}

const METHODS: readonly Method[] = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'];
/** Maximum length of a path parameter. It fits the longest SKU, even with every character encoded as `%xx`. */
const PARAMETER_LENGTH_MAX = 600;

/** Routes requests to their handlers. Every error becomes a JSON problem response. */
export class HttpApp {
  readonly #options: HttpAppOptions;
  readonly #router = createRouter({
    ignoreTrailingSlash: true,
    maxParamLength: PARAMETER_LENGTH_MAX,
  });

  constructor(options: HttpAppOptions) {
    this.#options = options;
    for (const route of options.routes) {
      const endpoint: Endpoint = { route, check: new InputValidator(route) };
      const path = route.path.replaceAll(/\{(\w+)\}/g, ':$1');
      this.#router.on(route.method, path, () => undefined, endpoint);
    }
  }

  /** Handles a request. Never rejects. */
  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const requestId = currentContext().headers['x-request-id'];
    const left = new AbortController();
    response.once('close', () => {
      // Aborts only if the response is unfinished, since aborting creates an error with a stack trace, which is costly.
      if (!response.writableFinished) left.abort();
    });
    if (requestId !== undefined) response.setHeader('x-request-id', requestId);
    const changes = request.method !== 'GET' && request.method !== 'HEAD';
    try {
      await this.#dispatch(request, response, left.signal);
    } catch (error) {
      // A client that has disconnected gets no response.
      if (left.signal.aborted || response.destroyed) return;
      const problem = withFieldErrors(problemOf(error, { changes }), request);
      if (problem.code === 'internal') this.#options.onBug(problem.cause ?? error, requestId);
      if (error instanceof StoreError && error.code === 'DENIED') this.#options.onDenied(error);
      if (response.headersSent) response.destroy();
      else sendProblem(response, problem, requestId);
    }
  }

  async #dispatch(request: IncomingMessage, response: ServerResponse, signal: AbortSignal): Promise<void> {
    const { limits } = this.#options;
    refuseOverflow(request);
    const { method = 'GET', url = '/' } = request;
    const match = this.#find(method === 'HEAD' ? 'GET' : method, url);
    const { route, check } = match.endpoint;
    nameRoute(request, `${route.method} ${route.path}`);
    const hasBody = route.method !== 'GET' && route.method !== 'DELETE';
    const sinceMs = performance.now();
    const storeMs = Math.max(1, Math.min(limits.storeMs, currentContext().deadlineMs - sinceMs));
    const call: Required<CallOptions> & { actor?: string } = {
      signal,
      // For a request without a body, all store calls share one deadline. For a request with a body, each store call gets
      // the full timeout, since the body may arrive slowly or a password in it may wait to be hashed.
      get timeoutMs() {
        return hasBody ? storeMs : Math.max(1, sinceMs + storeMs - performance.now());
      },
    };
    let caller = await route.gate.admit(request, call);
    // The sender chooses when the rest of a body arrives, and may have lost its access by then.
    const isBodyPending = hasBody && !request.complete;
    const body = hasBody ? await readBody(request, limits.bodyBytesMax) : {};
    if (isBodyPending) caller = await route.gate.admit(request, call);
    const name = route.gate.nameOf?.(caller);
    if (name !== undefined) call.actor = name;
    const query = new URLSearchParams(url.split('?').slice(1).join('?'));
    const input = check.check({ path: match.path, query, headers: request.headers, body });
    // The cast is safe, since the input was validated against the route's schema.
    const result = await route.handle({ ...input, caller, call } as Parameters<Route['handle']>[0]);
    // A response to HEAD has only headers.
    if (result.write === undefined || method === 'HEAD') sendRouteResponse(request, response, result);
    else await result.write(response);
  }

  /** @throws Problem `unknown-path` or `wrong-method` */
  #find(
    method: string,
    url: string,
  ): { readonly endpoint: Endpoint; readonly path: Readonly<Record<string, string | undefined>> } {
    const match = this.#router.find(method as Method, url);
    if (match !== null) return { endpoint: match.store as Endpoint, path: match.params };
    const allowed = METHODS.filter((each) => this.#router.find(each, url) !== null);
    throw noRouteProblem(method, url.split('?', 1)[0] ?? '', allowed);
  }
}

/** @throws Problem `too-busy` if the request came on a connection beyond the server's limit */
export function refuseOverflow({ socket }: IncomingMessage): void {
  if (isOverflowConnection(socket))
    throw new Problem('too-busy', 'this server has reached its connection limit', {
      headers: { connection: 'close' },
    });
}

/** @param allowed - the methods that the path has */
export function noRouteProblem(method: string, path: string, allowed: readonly Method[]): Problem {
  if (allowed.length === 0) return new Problem('unknown-path', `there is no ${path.slice(0, 200)}`);
  const headers = {
    allow: allowed.flatMap((each) => (each === 'GET' ? ['GET', 'HEAD'] : [each])).join(', '),
  };
  return new Problem('wrong-method', `${method} is not allowed at ${path.slice(0, 200)}`, { headers });
}
