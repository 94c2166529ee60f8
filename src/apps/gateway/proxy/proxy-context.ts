import type { ServerCall } from '../../../http/forwarding/server-call.ts';
import type { Fields } from '../../../http/message.ts';
import type { ErrorPages, HeaderRules } from '../../../routing/gateway-route.ts';
import type { ClientInfo } from './request-headers.ts';
import type { RequestRecord } from './request-record.ts';

/** The state of a request that is being handled. What applies to its response grows as its route and service are found. */
export interface ProxyContext {
  readonly call: ServerCall;
  readonly record: RequestRecord;
  readonly clientInfo: ClientInfo;
  pages: ErrorPages | undefined;
  /** Configured changes to the response headers. */
  rules: HeaderRules | undefined;
  /** The gateway's own response headers, with names in lower case. They replace others of the same name. */
  added: Readonly<Record<string, string>>;
  /** Whether the gateway handles CORS for the route. */
  hasCors: boolean;
  /** Headers from the authentication service: `fields` for the route's service, and `responseFields` for the client. */
  auth?: { readonly fields: Fields; readonly responseFields: Fields };
}
