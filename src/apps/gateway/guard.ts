import type { GatewayRoute, RouteTable } from '../../routing/gateway-route.ts';
import type { GatewayCaller } from '../../service/caller.ts';
import type { HttpRequest } from '../shared/http-exchange.ts';
import type { ProblemCode } from '../shared/problem-codes.ts';

/** The request is allowed. */
export interface Admitted {
  readonly kind: 'admitted';
  readonly identity?: GatewayCaller;
  /** Headers to add to the response, such as those for CORS and rate limiting. */
  readonly headers: Readonly<Record<string, string>>;
  /**
   * Returns the headers that identify the caller to the service.
   *
   * @param url - path and query as the service receives them
   */
  readonly callerHeaders?: (method: string, url: string) => Readonly<Record<string, string>>;
  /** Lower-case names of the request headers that hold an API key. They are not forwarded. */
  readonly hidden?: readonly string[];
  /** Calls `onRevoked` repeatedly once the caller's API key or session is revoked. Returns a function that stops this. */
  readonly watch?: (onRevoked: () => void) => () => void;
  /** Records the response in the usage metrics of the route's API. Call it once, with the status that the client got. */
  readonly onStatus?: (status: number) => void;
}

/** The request is not forwarded: the gateway itself rejects it, or responds to a CORS preflight request. */
export interface DirectResponse {
  readonly kind: 'answered';
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** Code and text of the problem. Absent if the response is not an error. */
  readonly problem?: { readonly code: ProblemCode; readonly detail: string };
}

export type GuardDecision = Admitted | DirectResponse;

/** Authenticates, authorizes and rate-limits requests. */
export interface Guard {
  /** What the gateway adds to its entry in the registry. */
  readonly metadata?: Readonly<Record<string, string>>;
  /**
   * Decides whether a request may be forwarded. The result is synchronous if nothing has to be looked up.
   *
   * @param table - the table in which the route was found
   */
  admit(
    request: HttpRequest,
    route: GatewayRoute,
    clientAddress: string,
    table: Pick<RouteTable, 'versioned'>,
  ): GuardDecision | Promise<GuardDecision>;
}
