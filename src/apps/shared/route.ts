import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Static, TObject, TProperties, TSchema } from 'typebox';
import type { CallOptions } from '../../client/options.ts';
import type { ProblemCode } from './problem-codes.ts';

export type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

/** Authenticates and authorizes the callers of a route. */
export interface Gate<Caller> {
  /** Who may use the route, as named in the manual, such as `staff`. Undefined if the route is public. */
  readonly who: string | undefined;
  /**
   * Identifies the caller.
   *
   * @throws Problem if the caller may not use the route
   */
  admit(request: IncomingMessage, call: CallOptions): Promise<Caller>;
  /** Returns the caller's name, which the store records as the author of a change; undefined for an anonymous caller. */
  nameOf?(caller: Caller): string | undefined;
}

/** The content of a request, validated against its route's schema. */
export interface Input<
  Caller,
  Path extends TProperties,
  Query extends TProperties,
  Headers extends TProperties,
  Body extends TSchema,
> {
  readonly caller: Caller;
  readonly path: Static<TObject<Path>>;
  readonly query: Static<TObject<Query>>;
  readonly headers: Static<TObject<Headers>>;
  readonly body: Static<Body>;
  /** Options for store calls, which are cancelled when the request times out or the client disconnects. */
  readonly call: Required<CallOptions> & { readonly actor?: string };
}

/** A successful response. To report a failure, the handler throws a `Problem`. */
export interface RouteResponse {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** Value to send as JSON, or its JSON text. If omitted, the response has no body. */
  readonly body?: object | string;
  /** Plain-text form of `body`, sent if the caller prefers `text/plain`, so that shell scripts need no JSON parser. */
  readonly text?: string;
  /** Writes a custom response. Resolves once there is nothing more to write. */
  readonly write?: (response: ServerResponse) => Promise<void>;
}

export interface RouteDefinition<
  Caller,
  Path extends TProperties,
  Query extends TProperties,
  Headers extends TProperties,
  Body extends TSchema,
> {
  readonly method: Method;
  /** Path with its parameters in braces, such as `/v1/orders/{id}`. */
  readonly path: string;
  readonly summary: string;
  /** Heading in the manual. By default, the second part of the path. */
  readonly group?: string;
  readonly gate: Gate<Caller>;
  /** Schemas of the path parameters, by name. `query` and `headers` have the same form. */
  readonly parameters?: Path;
  readonly query?: Query;
  readonly headers?: Headers;
  /** Schema of the body. An empty body counts as an empty object. */
  readonly body?: Body;
  /** Response schemas by status; undefined for a response without a body. */
  readonly responses: Readonly<Record<number, TSchema | undefined>>;
  /** Content type of the responses; JSON by default. */
  readonly contentType?: string;
  /** Problems that the handler throws. Problems common to all routes need not be listed. */
  readonly problems?: readonly ProblemCode[];
  handle(input: Input<Caller, Path, Query, Headers, Body>): Promise<RouteResponse>;
}

/** Any route, with its schema types erased. */
export type Route = RouteDefinition<unknown, TProperties, TProperties, TProperties, TSchema>;

/** What the documentation says of a route. */
export interface RouteDescription extends Omit<Route, 'handle' | 'gate'> {
  readonly gate: Pick<Gate<unknown>, 'who'>;
  /** By default, it is derived from the method and the path. */
  readonly operationId?: string;
  /** By default, the body may be left out if none of its fields is required. */
  readonly needsBody?: boolean;
  /** Descriptions of the headers of successful responses, by name. */
  readonly responseHeaders?: Readonly<Record<string, string>>;
}

/** Defines a route. Its schemas type the handler's input, validate the request, and describe the route in OpenAPI. */
export function route<
  Caller,
  Path extends TProperties = TProperties,
  Query extends TProperties = TProperties,
  Headers extends TProperties = TProperties,
  Body extends TSchema = TSchema,
>(definition: RouteDefinition<Caller, Path, Query, Headers, Body>): Route {
  return definition as unknown as Route;
}
