import type { RouteRow } from './routes-data.ts';

/** Human-readable explanation of how a gateway routes a request. */
export interface RouteExplanation {
  /** One sentence that says which route matches, or why none does. */
  readonly text: string;
  /** Name of the matching route; undefined if none matches. */
  readonly route?: string;
  /** Rules of the route, by name. */
  readonly rules: readonly (readonly [rule: string, value: string])[];
  /** Services that may receive the request. Those with static addresses list them in `urls`. */
  readonly services: readonly { readonly name: string; readonly urls: readonly string[] }[];
}

/** Each gateway's timeout in ms for routes that set none; undefined stands for the built-in one. */
export type ResponseTimeouts = readonly (number | undefined)[];

/** Interprets a gateway configuration, given as the JSON document that the store holds. */
export interface GatewayGuide {
  /** Lists the routes in matching order. */
  readonly routes: (document: string, defaultsMs?: ResponseTimeouts) => readonly RouteRow[];
  /** Explains how a gateway routes a request. `address` is the request's path, optionally preceded by a host. */
  readonly explain: (
    document: string,
    method: string,
    address: string,
    defaultsMs?: ResponseTimeouts,
  ) => RouteExplanation;
  /** Returns the configuration as the text that people compare. */
  readonly text: (document: string) => string;
}
