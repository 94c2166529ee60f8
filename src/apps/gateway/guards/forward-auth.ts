/**
 * Forward authentication: before a request is forwarded, an authentication service such as oauth2-proxy or Authelia gets
 * its headers. Only a complete 2xx response admits the request. A 3xx or 4xx goes to the client, and anything else is a 503.
 */

import { performance } from 'node:perf_hooks';
import { describeResult } from '../../../http/balancing/result.ts';
import { ForwardedCall } from '../../../http/forwarding/forwarded-call.ts';
import type {
  CallFailure,
  CallRules,
  Forwarder,
  OutgoingRequest,
} from '../../../http/forwarding/forwarder.ts';
import type { BodySink, ServerCall } from '../../../http/forwarding/server-call.ts';
import type { Fields, RequestHead, ResponseHead } from '../../../http/message.ts';
import { UNKNOWN_ADDRESS } from '../../../http/sockets/proxy-protocol.ts';
import {
  canonicalName,
  changeHeaders,
  isCredential,
  isListed,
} from '../../../routing/filters/header-rules.ts';
import type { ForwardAuthRules, GatewayInstance, GatewayRoute } from '../../../routing/gateway-route.ts';
import { normalizeHost } from '../../../routing/request-target.ts';
import { urlAt } from '../../../routing/routes/path-rewrite.ts';
import { clientUri, expandRules } from '../filters/header-variables.ts';
import type { Admitted } from '../guard.ts';
import type { Upstream } from '../instances/upstream.ts';
import type { DeliveryDependencies } from '../proxy/delivery.ts';
import { type GatewayRefusal, refuse, respond } from '../proxy/gateway-problem.ts';
import { internalCall } from '../proxy/internal-call.ts';
import type { ProxyContext } from '../proxy/proxy-context.ts';
import { isReserved, serviceHeaders } from '../proxy/request-headers.ts';
import { authorityFor, hideCredentials, isLogin } from '../proxy/service-request.ts';
import type { Traffic } from '../traffic/traffic.ts';

export interface ForwardAuthDependencies extends Pick<
  DeliveryDependencies,
  'table' | 'upstreams' | 'limits'
> {
  readonly traffic: Pick<Traffic, 'noteInstance'>;
}

/**
 * Client headers that the authentication service does not get: those from which such services read the original request,
 * and those about the body or the requested resource, which would change the status of the response.
 */
const WITHHELD =
  /^(?:x-original-|x-rewrite-url$|x-auth-request-|x-(?:http-)?method(?:-override)?$|content-|if-|range$)/;

// oxfmt-ignore
const HEAD: RequestHead = {
  version: '1.1', method: 'GET', scheme: 'http', authority: '', path: '/', fields: [],
  length: undefined, isEnd: true, upgrade: undefined, isAwaitingContinue: false,
};

/** One request to the authentication service. Unless it admits the client's request, it responds to the client. */
export class ForwardAuth implements Forwarder<GatewayInstance>, BodySink {
  readonly upstream: Upstream;
  readonly rules: CallRules;
  onDrain: (() => void) | undefined;
  readonly #context: ProxyContext;
  readonly #route: GatewayRoute;
  readonly #auth: ForwardAuthRules;
  readonly #dependencies: ForwardAuthDependencies;
  readonly #call: ServerCall;
  /** Names of the headers that hold an API key which the route hides. */
  #hidden: readonly string[] | undefined;
  readonly #chunks: Uint8Array[] = [];
  #bytes = 0;
  #head: ResponseHead | undefined;
  #instanceId: string | undefined;
  /** Timeout of the response body. The forwarding core times the response only until its headers. */
  #timer: NodeJS.Timeout | undefined;
  /** Undefined once the outcome is decided. */
  #onAdmitted: (() => void) | undefined;

  constructor(
    context: ProxyContext,
    route: GatewayRoute,
    auth: ForwardAuthRules,
    dependencies: ForwardAuthDependencies,
  ) {
    const { head, socket } = context.call;
    this.#context = context;
    this.#route = route;
    this.#auth = auth;
    this.#dependencies = dependencies;
    this.#call = internalCall({ ...HEAD, scheme: head.scheme }, socket);
    this.upstream = dependencies.upstreams.of(auth.service, dependencies.table);
    this.rules = {
      timeoutMs: auth.timeoutMs,
      bodyBytesMax: 0,
      replayBytesMax: 0,
      stickTo: this.upstream.loginOf(socket),
    };
  }

  start({ hidden }: Admitted, onAdmitted: () => void): void {
    this.#hidden = hidden;
    this.#onAdmitted = onAdmitted;
    new ForwardedCall(this.#call, this).start();
    this.#context.call.onClose(() => {
      // If the client disconnects, the instance of the authentication service has not failed, so record no result for
      // it.
      this.#instanceId = undefined;
      this.#finish(0);
      this.#call.onReset();
    });
  }

  onAttempt({ id }: GatewayInstance): void {
    this.#instanceId = id;
  }

  requestFor(instance: GatewayInstance): OutgoingRequest {
    const { call, clientInfo } = this.#context;
    const { service } = this.upstream;
    const { authority, method } = call.head;
    // Authentication services decide by host and address. So they get the host by which the request was routed and the
    // verified address, even if a trusted proxy has passed on a client's own `X-Forwarded-Host` or `X-Forwarded-For`.
    const forwardedHost = `${normalizeHost(authority)}${/:\d+$/.exec(authority)?.[0] ?? ''}`;
    const forwardedFor = clientInfo.isKnown ? clientInfo.address : UNKNOWN_ADDRESS;
    const verified = { ...clientInfo, forwardedHost, forwardedFor, forwardedPrefix: '' };
    const own = serviceHeaders(
      keepFields(call.head.fields, (name) => !this.#isWithheld(name)),
      verified,
      { strip: '', more: undefined, revise: hideCredentials(this.#route.tokenLocations, this.#hidden) },
    );
    own.push('X-Forwarded-Method', method, 'X-Forwarded-Uri', clientUri(this.#context, this.#route));
    own.push('X-Real-IP', forwardedFor);
    const rules = expandRules(service.requestHeaders, this.#context, this.#route, service);
    const fields = rules === undefined ? own : [...changeHeaders(own, rules)];
    return {
      authority: authorityFor(service, instance, authority),
      path: urlAt(instance.basePath, this.#auth.path),
      fields,
      // A connection that NTLM has authenticated must not serve other clients.
      client: { socket: call.socket, address: clientInfo.address },
      isLogin: isLogin(fields),
    };
  }

  onResponse(head: ResponseHead): BodySink {
    this.#head = head;
    const leftMs = this.#call.startMs + this.#auth.timeoutMs - performance.now();
    if (head.isEnd) this.#decide();
    else
      this.#timer = setTimeout(() => this.#abort(504, 'no complete response in time'), Math.max(0, leftMs));
    return this;
  }

  sendBody(bytes: Uint8Array, isEnd: boolean): boolean {
    const { authBodyBytesMax } = this.#dependencies.limits;
    this.#bytes += bytes.length;
    if (this.#bytes > authBodyBytesMax) this.#abort(502, `its response exceeds ${authBodyBytesMax} bytes`);
    else this.#chunks.push(Buffer.from(bytes));
    if (isEnd) this.#decide();
    return true;
  }

  sendTrailers(): void {
    this.#decide();
  }

  onFailure({ kind, status, result, reason }: CallFailure): void {
    if (kind === 'no-instance') this.#fail(status, 'no instance is running');
    else if (kind === 'headers-too-large') this.#fail(status, reason, kind);
    else if (kind === 'timeout') this.#fail(status, `${reason}; raise the \`timeout\` of \`forwardAuth\``);
    else if (result === undefined)
      this.#fail(status, 'too many requests are queued; raise its `maxRequests`');
    else this.#fail(status, result === 'untrusted' ? reason : describeResult(result));
  }

  /** The credentials that the service replaces, such as `Authorization`, are its input too. */
  #isWithheld(name: string): boolean {
    if (isReserved(name) || WITHHELD.test(name)) return true;
    // The authentication service may itself be the guarded service of a route.
    if (isListed(this.upstream.service.authHeaders ?? [], name)) return true;
    return isListed(this.#auth.headers, name) && !isCredential(name);
  }

  #decide(): void {
    if (this.#head === undefined) return;
    const { status, fields } = this.#head;
    if (status < 200 || status >= 500) return this.#fail(status, `it responded with status ${status}`);
    const onAdmitted = this.#finish(status);
    if (onAdmitted === undefined) return;
    if (status >= 300) return this.#deny(status, fields);
    const cookies = keepFields(fields, (name) => name === 'set-cookie');
    this.#context.auth = {
      fields: keepFields(fields, (name) => isListed(this.#auth.headers, name)),
      // A shared cache must not store a renewed session together with a public response.
      responseFields: cookies.length === 0 ? cookies : [...cookies, 'Cache-Control', 'private'],
    };
    onAdmitted();
  }

  #deny(status: number, fields: Fields): void {
    const context = this.#context;
    const detail = `${this.#auth.service} denied the request with status ${status}`;
    context.record.error = detail;
    if (context.call.rpc === undefined) {
      const rules = expandRules(this.upstream.service.responseHeaders, context, this.#route);
      const changed = rules === undefined ? fields : changeHeaders(fields, rules);
      return respond(context, { status, fields: changed, body: Buffer.concat(this.#chunks) });
    }
    // RPC clients can neither follow a redirect to a login page nor show one.
    const responseFields = keepFields(fields, (name) => name === 'set-cookie' || name === 'www-authenticate');
    context.auth = { fields: [], responseFields };
    const code = status <= 401 ? 'token-needed' : status === 429 ? 'rate-limited' : 'not-allowed';
    refuse(context, { code, detail });
  }

  #abort(status: number, reason: string): void {
    this.#fail(status, reason);
    this.#call.onReset();
  }

  #fail(status: number, reason: string, code: GatewayRefusal['code'] = 'auth-unavailable'): void {
    if (this.#finish(status) === undefined) return;
    refuse(this.#context, { code, detail: `${this.#auth.service}: ${reason}` });
  }

  /**
   * Ends the call to the authentication service, and records its duration and HTTP status. The first call returns
   * `onAdmitted`, which the caller runs only if the service has allowed the request.
   * Later calls return undefined, so that a timeout and a late response cannot both decide.
   */
  #finish(status: number): (() => void) | undefined {
    const onAdmitted = this.#onAdmitted;
    if (onAdmitted === undefined) return undefined;
    this.#onAdmitted = undefined;
    clearTimeout(this.#timer);
    const { record } = this.#context;
    const nowMs = performance.now();
    record.admittedMs = nowMs - record.startMs;
    if (this.#instanceId !== undefined)
      this.#dependencies.traffic.noteInstance(
        this.#auth.service,
        this.#instanceId,
        status,
        nowMs - this.#call.startMs,
      );
    return onAdmitted;
  }
}

/** Returns the fields whose canonical name passes a test. */
function keepFields(fields: Fields, isKept: (name: string) => boolean): Fields {
  return fields.filter((_, at) => isKept(canonicalName(fields[at - (at % 2)] ?? '')));
}
