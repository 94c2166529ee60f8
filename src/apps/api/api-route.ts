import type { IncomingMessage } from 'node:http';
import type { Static, TObject, TProperties } from 'typebox';
import type { DefinedCollection } from '../../client/collection/define-collection.ts';
import type { WriteOrder } from '../../client/collection/writes/write-order.ts';
import type { RouteDescription, RouteResponse } from '../shared/route.ts';
import type { ApiLimits } from './api-limits.ts';
import type { Definitions } from './definitions.ts';
import type { InsertChannels } from './operations/insert-channels.ts';
import type { TracedClient } from './traced-client.ts';

/** An authenticated request. */
export interface ApiCall<Query extends TProperties = TProperties> {
  /** Acts with the caller's permissions. */
  readonly client: TracedClient;
  readonly user: string;
  readonly definitions: Definitions;
  readonly limits: ApiLimits;
  readonly request: IncomingMessage;
  readonly path: Readonly<Record<string, string>>;
  readonly query: Static<TObject<Query>>;
  readonly bytes: Buffer;
  /** The body with its tags, which the route has yet to validate. */
  readonly body: unknown;
  /** Options for calls of the store. */
  readonly call: { readonly timeoutMs: number };
  /** Returns a signal for a wait, which is aborted when the caller disconnects or the server shuts down. */
  readonly waitSignal: () => AbortSignal;
  /** Returns a signal that is aborted only when the caller disconnects. */
  readonly disconnectSignal: () => AbortSignal;
  /** Orders the writes of each document among all callers of this server. */
  readonly order: WriteOrder;
  readonly inserts: InsertChannels;
  /** Notes a write of a collection, or a query that lacks its index. See `CollectionSetup.use`. */
  readonly setUp: (collection: DefinedCollection) => Promise<void> | undefined;
}

/** A route for all definitions of a kind, which `{collection}`, `{job}` or `{workflow}` in its path selects. */
export interface ApiRoute<Query extends TProperties = TProperties> extends Omit<
  RouteDescription,
  'gate' | 'parameters'
> {
  readonly operationId: string;
  readonly query?: Query;
  /** Whether it writes. A query by POST does not. */
  readonly changes?: boolean;
  /** The response's body is sent as typed JSON. */
  handle(call: ApiCall<Query>): Promise<RouteResponse>;
}

/** Defines a route, whose schema types the query of its handler. */
export function apiRoute<Query extends TProperties>(route: ApiRoute<Query>): ApiRoute {
  return route as unknown as ApiRoute;
}
