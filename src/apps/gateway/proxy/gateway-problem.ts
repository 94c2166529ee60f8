import { grpcCodeOf } from '../../../http/grpc.ts';
import type { Fields } from '../../../http/message.ts';
import { type OwnResponse, rpcRefusal } from '../../../http/rpc.ts';
import { type ProblemCode, PROBLEMS } from '../../shared/problem-codes.ts';
import { prefersPage, problemPage } from '../filters/problem-page.ts';
import type { ProxyContext } from './proxy-context.ts';
import { clientHeaders } from './response-headers.ts';

/** An error response that the gateway generates itself, because no service can or may respond. */
export interface GatewayRefusal {
  readonly code: ProblemCode;
  readonly detail: string;
  /** HTTP status; defaults to the status of the code. */
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** Whether a service may have processed the request despite the error. */
  readonly isUnknown?: boolean;
}

/** Rejects a request: with an HTML page for browsers, a status for RPC clients, and RFC 9457 problem details for others. */
export function refuse(context: ProxyContext, refusal: GatewayRefusal): void {
  const { call, record, pages } = context;
  const { code, detail, headers, isUnknown = false } = refusal;
  const status = statusOf(refusal);
  const fields = Object.entries({ ...(status === 503 && { 'retry-after': '1' }), ...headers }).flat();
  record.error ??= detail;
  call.status = status;
  if (call.rpc !== undefined) {
    const error = { status, detail, isUnknown };
    const response = rpcRefusal(call.rpc, call.header('content-type') ?? '', error);
    call.grpcStatus = grpcCodeOf(error);
    return respond(context, { ...response, fields }, response.fields);
  }
  const isPage = prefersPage(call.headers['accept']);
  const body = isPage
    ? problemPage({ status, title: PROBLEMS[code].title, detail, requestId: record.id }, pages)
    : problemText(refusal, record.id);
  const type = isPage ? 'text/html; charset=utf-8' : 'application/problem+json';
  fields.push('x-content-type-options', 'nosniff');
  respond(context, { status, fields, body }, ['cache-control', 'no-store', 'content-type', type]);
}

/**
 * Sends a response that the gateway generates itself, through the same header filters as a service's.
 *
 * @param fixed - headers that the filters cannot change, with names in lower case
 */
export function respond(context: ProxyContext, response: OwnResponse, fixed: Fields = []): void {
  for (let at = 0; at < fixed.length; at += 2)
    context.added = { ...context.added, [fixed[at] ?? '']: fixed[at + 1] ?? '' };
  context.call.respond(response.status, clientHeaders(context, response.fields), response.body);
}

function statusOf({ code, status }: GatewayRefusal): number {
  return status ?? PROBLEMS[code].status;
}

function problemText(refusal: GatewayRefusal, requestId: string): string {
  const { code, detail, isUnknown = false } = refusal;
  const { title, advice, retryable = false } = PROBLEMS[code];
  const body = {
    type: `/docs#${code}`,
    title,
    status: statusOf(refusal),
    detail,
    code,
    advice,
    retryable: retryable && !isUnknown,
    ...(isUnknown && { outcome: 'unknown' }),
    requestId,
  };
  return `${JSON.stringify(body)}\n`;
}
