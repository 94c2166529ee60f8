import { STATUS_CODES } from 'node:http';
import { performance } from 'node:perf_hooks';
import { describeResult, type Result } from '../../../http/balancing/result.ts';
import type {
  CallFailure,
  CallRules,
  Forwarder,
  OutgoingRequest,
} from '../../../http/forwarding/forwarder.ts';
import type { BodySink } from '../../../http/forwarding/server-call.ts';
import type { Fields, ResponseHead } from '../../../http/message.ts';
import { joinRules } from '../../../routing/filters/header-rules.ts';
import type { GatewayInstance, GatewayRoute, RouteTarget } from '../../../routing/gateway-route.ts';
import type { ServiceTarget } from '../../../routing/routes/path-rewrite.ts';
import { traceparentOf } from '../../../service/tracing/trace-context.ts';
import { expandRules } from '../filters/header-variables.ts';
import type { Mirrors } from '../filters/mirrors.ts';
import { pageHeaders, prefersPage, replacedPage } from '../filters/problem-page.ts';
import { CompressedResponse, type CompressionBudget } from '../filters/response-compression.ts';
import type { Admitted } from '../guard.ts';
import type { Upstream } from '../instances/upstream.ts';
import type { ProxyLimits } from '../proxy-limits.ts';
import { type Destination, type DestinationDependencies, destinationOf } from './destination.ts';
import { type GatewayRefusal, refuse } from './gateway-problem.ts';
import type { ProxyContext } from './proxy-context.ts';
import { mayHavePaths, withPublicPaths } from './public-paths.ts';
import { serviceTrailers } from './request-headers.ts';
import { clientHeaders } from './response-headers.ts';
import { isLogin, requestFor, requestRulesOf } from './service-request.ts';
import type { SlowClients } from './slow-clients.ts';

export interface DeliveryDependencies extends DestinationDependencies {
  readonly limits: ProxyLimits;
  /** Returns whether the gateway is shutting down. If so, each response closes its connection. */
  readonly isStopping: () => boolean;
  readonly slowClients: SlowClients;
  readonly compressionBudget: CompressionBudget;
  readonly mirrors: Mirrors;
  /** Generates a span id for each attempt of a request. */
  readonly nextSpan: () => string;
}

/** The gateway's part in forwarding one request: its headers, filters, error responses and record. */
export class Delivery implements Forwarder<GatewayInstance> {
  readonly upstream: Upstream;
  readonly rules: CallRules;
  readonly onRequestEnd: Forwarder<GatewayInstance>['onRequestEnd'];
  readonly #context: ProxyContext;
  readonly #route: GatewayRoute;
  readonly #target: ServiceTarget;
  readonly #admitted: Admitted;
  readonly #dependencies: DeliveryDependencies;
  readonly #destination: Destination;

  constructor(
    context: ProxyContext,
    route: GatewayRoute,
    target: ServiceTarget,
    admitted: Admitted,
    dependencies: DeliveryDependencies,
  ) {
    this.#context = context;
    this.#route = route;
    this.#target = target;
    this.#admitted = admitted;
    this.#dependencies = dependencies;
    this.#destination = destinationOf(context.call, route, context.clientInfo.proto, dependencies);
    const { upstream, stickTo } = this.#destination;
    const { name, sticky, responseHeaders } = upstream.service;
    const { grpcTimeoutMs, bodyBytesMax, filters } = route;
    // Only a route without a configured timeout has a separate one for gRPC.
    const timeoutMs =
      (grpcTimeoutMs === undefined ? undefined : dependencies.limits.responseMs) ?? route.timeoutMs;
    this.upstream = upstream;
    context.record.service = name;
    context.rules = joinRules(
      expandRules(responseHeaders, context, route, upstream.service),
      expandRules(filters?.responseHeaders, context, route, upstream.service),
    );
    const drawn = filters?.mirrors?.filter(({ share }) => Math.random() < share);
    const isMirrored = drawn !== undefined && drawn.length > 0 && context.call.head.upgrade === undefined;
    const { replayBodyBytesMax } = dependencies.limits;
    const mirrorBytesMax = isMirrored ? (filters?.mirrorBytesMax ?? replayBodyBytesMax) : 0;
    this.onRequestEnd = isMirrored ? (body) => this.#mirror(drawn, body, mirrorBytesMax) : undefined;
    this.rules = {
      timeoutMs,
      grpcTimeoutMs,
      bodyBytesMax,
      replayBytesMax: Math.max(replayBodyBytesMax, mirrorBytesMax),
      replayMemory: dependencies.slowClients,
      stickTo,
      isStrict: sticky === 'strict',
    };
  }

  onAttempt({ id }: GatewayInstance): void {
    const { record } = this.#context;
    record.triedMs = performance.now() - record.startMs;
    if (record.tries === 0) record.chosenMs = record.triedMs;
    record.span = this.#dependencies.nextSpan();
    record.tries++;
    record.instance = id;
  }

  onRetry(result: Result, reason: string | undefined): void {
    const { record } = this.#context;
    const { instance, span, triedMs } = record;
    const durationMs = performance.now() - record.startMs - triedMs;
    record.earlier = [...record.earlier, { instance, span, triedMs, durationMs, result }];
    record.error = reason ?? record.error;
  }

  requestFor(instance: GatewayInstance): OutgoingRequest {
    const request = this.#requestFor(this.upstream, instance);
    const { context, span } = this.#context.record;
    if (context !== undefined) request.fields.push('traceparent', traceparentOf(context, span));
    request.fields.push('X-Kvorum-Span', span);
    return request;
  }

  filterTrailers(fields: Fields): Fields {
    return serviceTrailers(
      fields,
      requestRulesOf(this.upstream.service, this.#context, this.#route)?.dropped,
    );
  }

  onResponse(head: ResponseHead, instance: GatewayInstance): BodySink {
    const { call, record } = this.#context;
    const { status, reason, length, isEnd, upgrade } = head;
    const { filters } = this.#route;
    const { isStopping, compressionBudget } = this.#dependencies;
    record.respondedMs = performance.now() - record.startMs;
    if (isStopping()) call.link.connection.finish();
    const theirs = this.#withPublicPaths(head.fields, instance);
    const fields = clientHeaders(
      this.#context,
      length === undefined ? theirs : [...theirs, 'Content-Length', String(length)],
    );
    for (const cookie of this.#destination.cookiesFor(instance.id)) fields.push('set-cookie', cookie);
    if (upgrade !== undefined) fields.push('Upgrade', upgrade);
    const page = filters?.replacesErrors === true ? this.#errorPage(head) : undefined;
    if (page !== undefined) call.respond(status, pageHeaders(fields), page);
    else if (filters?.compresses === true && upgrade === undefined)
      return new CompressedResponse(call, { status, reason, fields, isEnd }, compressionBudget);
    else call.sendHead(status, fields, isEnd, reason);
    return call;
  }

  onFailure(failure: CallFailure): void {
    const { call, record } = this.#context;
    const { kind, result, reason, isUnknown = false, retryAfterMs } = failure;
    record.failure = result;
    if (kind === 'no-response' || call.hasHead) record.error = reason;
    if (call.hasHead) return;
    const seconds = retryAfterMs === undefined ? undefined : Math.max(1, Math.ceil(retryAfterMs / 1_000));
    const headers = seconds === undefined ? {} : { 'retry-after': String(seconds) };
    refuse(this.#context, { ...this.#problemOf(failure), isUnknown, headers });
  }

  onCallerWait(unreadBytes: number): () => void {
    return this.#dependencies.slowClients.begin(this.#context.record.client, unreadBytes);
  }

  #withPublicPaths(fields: Fields, instance: GatewayInstance): Fields {
    const route = this.#route;
    const { service } = this.upstream;
    if (!mayHavePaths(fields, route)) return fields;
    const { table } = this.#dependencies;
    return withPublicPaths(fields, {
      context: this.#context,
      table,
      route,
      service,
      instance,
      target: this.#target,
    });
  }

  #problemOf({ kind, result = 'broken', reason }: CallFailure): GatewayRefusal {
    const { name } = this.upstream.service;
    switch (kind) {
      case 'no-instance':
        return { code: 'no-instance', detail: `no instance of ${name} is running` };
      case 'too-busy':
        return {
          code: 'too-busy',
          detail: `too many requests to ${name} are already queued; raise its \`maxRequests\``,
        };
      case 'too-many-streams':
        return { code: 'too-busy', detail: `${name} has too many open streams; raise its \`maxStreams\`` };
      case 'no-response':
        return {
          code: 'no-answer',
          detail: `${name}: ${result === 'untrusted' ? reason : describeResult(result)}`,
        };
      case 'timeout':
        return {
          code: 'too-late',
          detail: `${name}: ${reason}; to wait longer, raise the \`timeout\` of the route or service`,
        };
      case 'deadline':
        return { code: 'too-late', detail: `${name}: ${reason} for the deadline that the client set` };
      case 'headers-too-large':
        return { code: kind, detail: reason };
      case 'body-too-large':
        return { code: kind, detail: `the request body must not exceed ${this.rules.bodyBytesMax} bytes` };
    }
  }

  /** Returns the operator's page for a service's error response, if the client is a browser. */
  #errorPage({ status, reason }: ResponseHead): string | undefined {
    const { call, record, pages } = this.#context;
    if (!prefersPage(call.headers['accept'])) return undefined;
    return replacedPage(status, STATUS_CODES[status] ?? reason, record.id, pages);
  }

  #requestFor({ service }: Upstream, instance: GatewayInstance): OutgoingRequest {
    return requestFor(service, instance, this.#target, this.#context, this.#route, this.#admitted);
  }

  #mirror(
    targets: readonly RouteTarget[],
    chunks: readonly Uint8Array[] | undefined,
    bytesMax: number,
  ): void {
    const { mirrors, upstreams, table } = this.#dependencies;
    const { call: original } = this.#context;
    // Connection-based authentication is valid only for the original service.
    const body = original.body.bytes > bytesMax || isLogin(original.head.fields) ? undefined : chunks;
    for (const { service } of targets) {
      const upstream = upstreams.of(service, table);
      const { timeoutMs } = this.rules;
      mirrors.send(upstream, {
        original,
        body,
        timeoutMs,
        requestFor: (to) => this.#requestFor(upstream, to),
      });
    }
  }
}
