export interface CallFailure {
  /** Start time of the call in ms, on the clock that all processes of the test machine share. */
  readonly begunMs: number;
  readonly reason: string;
}

/** Results of all calls of one kind. */
export interface CallMetrics {
  done: number;
  readonly failures: CallFailure[];
  /** Highest latency of a successful call, in ms. */
  slowestMs: number;
}

/** Results of all calls since the last report. */
export interface LoadMetrics {
  /** Results by kind of call. */
  readonly calls: Readonly<Record<string, CallMetrics>>;
  /** Factor by which the clients were slowed down by other processes competing for the CPU. It is 1 on an idle machine. */
  readonly slowdown: number;
}

/** The site as its clients know it. */
export interface LoadSite {
  /** Nodes, as `host:port`. */
  readonly endpoints: readonly string[];
  /** Ports of the gateways. */
  readonly gateways: readonly number[];
  readonly productId: string;
  readonly shopKey: string;
  readonly sku: string;
  /** Login of the customer who places the orders. */
  readonly customer: { readonly name: string; readonly password: string };
  /** CA of the site, and the certificate of its clients, in PEM format. */
  readonly tls: { readonly ca: string; readonly cert: string; readonly key: string };
}

/** The site as the store knows it. */
export interface SiteState {
  readonly leader: number | undefined;
  /** Number of service instances that should be passing, and are not. */
  readonly missing: number;
}

/** Client timeouts. */
export interface ClientTimeouts {
  readonly storeMs: number;
  readonly gatewayMs: number;
}

/**
 * Long timeouts. The test compares the highest latency with the manual, and allows more on a busy machine. Clients that
 * timed out earlier would fail although the site meets its guarantee.
 */
export const LONG_TIMEOUTS: ClientTimeouts = { storeMs: 60_000, gatewayMs: 60_000 };

/** Orders whose payment was acknowledged since the start. */
export interface PaidOrders {
  readonly count: number;
  /** Ids of the orders that the shop does not report as paid. */
  readonly lost: readonly string[];
}

/**
 * A request to the load process: wait until `count` more calls of each kind have started, set the timeouts of later
 * calls, or return the metrics since the last report, the state of the site, or all paid orders.
 */
export type LoadRequest =
  | { readonly kind: 'count'; readonly count: number }
  | { readonly kind: 'patience'; readonly timeouts: ClientTimeouts }
  | { readonly kind: 'figures' }
  | { readonly kind: 'state' }
  | { readonly kind: 'orders' };
