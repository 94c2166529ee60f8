/** One route of the gateways. */
export interface RouteRow {
  /** Name of the route; unique among the rows. */
  readonly name: string;
  /** Pattern of the matching requests, such as `GET shop.example.com/orders/*`. */
  readonly fits: string;
  /** Header and query conditions that a request must also meet, one per entry. */
  readonly conditions: readonly string[];
  /** Destination: a service, several services with their weights, or a redirect URL. */
  readonly to: string;
  /** Services of the destination whose instances come from the registry. */
  readonly services: readonly string[];
  /** Whether this is a route of the shop, which gateways have even if nobody runs the shop. */
  readonly isDefault: boolean;
  /** Policies, such as `rateLimit: 10/s`. */
  readonly policies: readonly string[];
}

/** A test request entered by the viewer, and where it would be routed. */
export interface TriedRequest {
  readonly text: string;
  readonly route?: string;
  readonly rules: readonly (readonly [rule: string, value: string])[];
  /** Addresses that may receive the request. Undefined if the viewer lacks permission to see them. */
  readonly instances: readonly string[] | undefined;
}

export interface RoutesData {
  /** Revision of the live configuration; 0 before the first one. */
  readonly revision: number;
  /** Routes in matching order. */
  readonly routes: readonly RouteRow[];
  readonly total: number;
  /** Number of gateways that read their configuration from a file instead of from the store. */
  readonly byFile: number;
  /** Whether the registry has no gateway; false if the viewer may not read it. */
  readonly hasNoGateway: boolean;
  /** The viewer's test request, or false if there is none (JSON cannot carry `undefined`). */
  readonly tried: TriedRequest | false;
}
