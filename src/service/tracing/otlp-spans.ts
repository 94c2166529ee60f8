/** Encodes spans as an OTLP JSON `ExportTraceServiceRequest`: ids in hex, enums as numbers, 64-bit integers as strings. */
import { present } from '../../lib/base/assert.ts';
import type { HandledRequest, RequestPart } from '../handled-request.ts';
import { newSpanId, type TraceContext } from './trace-context.ts';

/** A request with its trace context. */
export interface TracedRequest {
  readonly request: HandledRequest;
  readonly context: TraceContext;
}

/** Information about the process that exports the spans. */
export interface SpanSource {
  /** Service name for the spans, overriding the registered name. */
  readonly service: string | undefined;
  readonly attributes: Readonly<Record<string, string>>;
  readonly release: string;
}

type Attributes = Readonly<Record<string, string | number | undefined>>;

const INTERNAL = 1;
const SERVER = 2;
const CLIENT = 3;
const ERROR = { code: 2 };

/** Encodes requests, and all calls made on their behalf, as OTLP spans. */
export function otlpSpans(requests: readonly TracedRequest[], source: SpanSource): object {
  const byInstance = Map.groupBy(requests, ({ request }) => `${request.service}\n${request.instance}`);
  const resourceSpans = Array.from(byInstance.values(), (group) => {
    const { service, instance } = present(group[0], 'a group has a request').request;
    const resource = {
      'service.name': source.service ?? service,
      'service.instance.id': instance || undefined,
      'telemetry.sdk.language': 'nodejs',
      'telemetry.sdk.name': 'kvorum',
      'telemetry.sdk.version': source.release,
      ...source.attributes,
    };
    const scope = { name: 'kvorum', version: source.release };
    return {
      resource: { attributes: attributesOf(resource) },
      scopeSpans: [{ scope, spans: group.flatMap(spansOf) }],
    };
  });
  return { resourceSpans };
}

function spansOf({ request, context }: TracedRequest): readonly object[] {
  const { traceId, spanId, parentId } = context;
  const { id, startMs, tookMs, method, path, status, parts, error } = request;
  // Strips the method from the route name, because OpenTelemetry's `http.route` attribute must not include it.
  const named = request.route.startsWith(`${method} `)
    ? request.route.slice(method.length + 1)
    : request.route;
  const route = named === 'other' || named === 'none' || named === '' ? undefined : named;
  const requestSpan = {
    traceId,
    spanId,
    ...(parentId !== undefined && { parentSpanId: parentId }),
    name: route === undefined ? method : `${method} ${route}`,
    kind: SERVER,
    ...timesOf(startMs, tookMs),
    attributes: attributesOf({
      'http.request.method': method,
      'http.response.status_code': status,
      'http.route': route,
      'url.path': path,
      'error.type': status >= 500 ? String(status) : undefined,
      'kvorum.request_id': id,
    }),
    ...(status >= 500 && { status: error === undefined ? ERROR : { ...ERROR, message: error } }),
  };
  return [requestSpan, ...parts.map((part) => partSpan(part, startMs, context))];
}

function partSpan(part: RequestPart, requestMs: number, { traceId, spanId }: TraceContext): object {
  const { kind, name, instance, outcome, startMs, tookMs } = part;
  const status = /^\d{3}$/.test(outcome) ? Number(outcome) : undefined;
  const hasFailed = status === undefined ? outcome !== 'ok' : status >= 400;
  const [machine, operation] = name.split(' ', 2);
  const attributes: Attributes =
    kind === 'wait'
      ? {}
      : kind === 'store'
        ? { 'db.system.name': 'kvorum', 'db.namespace': machine, 'db.operation.name': operation }
        : {
            'service.peer.name': name,
            'kvorum.instance': instance,
            'http.response.status_code': status,
          };
  return {
    traceId,
    spanId: part.span ?? newSpanId(),
    parentSpanId: spanId,
    name,
    kind: kind === 'wait' ? INTERNAL : CLIENT,
    ...timesOf(requestMs + startMs, tookMs),
    attributes: attributesOf({ ...attributes, 'error.type': hasFailed ? outcome : undefined }),
    ...(hasFailed && { status: ERROR }),
  };
}

function timesOf(startMs: number, durationMs: number): object {
  return {
    startTimeUnixNano: nanoseconds(startMs),
    endTimeUnixNano: nanoseconds(startMs + Math.max(0, durationMs)),
  };
}

/** Converts ms to nanoseconds. Returns a string, because a number cannot represent such large values exactly. */
function nanoseconds(ms: number): string {
  return `${Math.round(ms * 1_000)}000`;
}

function attributesOf(attributes: Attributes): readonly object[] {
  return Object.entries(attributes).flatMap(([key, value]) => {
    if (value === undefined) return [];
    return [{ key, value: typeof value === 'number' ? { intValue: String(value) } : { stringValue: value } }];
  });
}
