import { endOfText, fieldNameOf, isFieldValue, splitLines, trimmedValue } from '../field-names.ts';
import type { RequestHead, ResponseHead } from '../message.ts';
import { withoutConnectionFields } from './connection-fields.ts';
import { Http1Error } from './http1-error.ts';

/** How the end of a response body is marked (RFC 9112, section 6.3). */
type ResponseFraming = 'none' | 'length' | 'chunked' | 'until-close';

/** Status and headers of a response, and what they imply for its connection. */
export interface Http1ResponseHead extends ResponseHead {
  readonly framing: ResponseFraming;
  /**
   * Keep-alive timeout in ms that the instance declares, or 0 if it declares none. Undefined if the connection cannot
   * be reused after this response.
   */
  readonly keepAliveMs: number | undefined;
}

const STATUS_LINE = /^HTTP\/1\.[01] [1-9]\d\d(?: [\t -~\u0080-\u00FF]*)?$/;
const LENGTH = /^\d{1,15}$/;

/** Headers that determine the response's framing, and whether its connection can be reused. */
interface ConnectionHeaders {
  length: string | undefined;
  coding: string | undefined;
  connection: string;
  keepAlive: string;
  upgrade: string | undefined;
  /** Whether a response with this status can have a body. A response that cannot must not declare a `Content-Length`. */
  readonly hasBody: boolean;
}

/**
 * Parses the status line and headers of a response.
 *
 * @param text - everything before the empty line
 * @throws Http1Error
 */
export function parseResponseHead(
  text: string,
  request: Pick<RequestHead, 'method' | 'upgrade'>,
): Http1ResponseHead {
  const lines = splitLines(text);
  const first = lines[0] ?? '';
  if (!STATUS_LINE.test(first)) throw new Http1Error('the status line is not HTTP/1');
  const status = Number(first.slice(9, 12));
  const connectionHeaders: ConnectionHeaders = {
    length: undefined,
    coding: undefined,
    connection: '',
    keepAlive: '',
    upgrade: undefined,
    hasBody: status >= 200 && status !== 204,
  };
  const headers: string[] = [];
  for (let at = 1; at < lines.length; at++) readHeader(lines[at] ?? '', headers, connectionHeaders);
  const { connection } = connectionHeaders;
  const framing = framingOf(status, request.method === 'HEAD', connectionHeaders);
  // A chunked body is accepted in HTTP/1.0, but the connection must then be closed (RFC 9112, section 6.1).
  const isKeptAlive =
    first[7] === '1'
      ? !/(?:^|,)\s*close\s*(?:,|$)/i.test(connection)
      : /keep-alive/i.test(connection) && connectionHeaders.coding === undefined;
  return {
    status,
    reason: first.slice(13),
    fields: withoutConnectionFields(headers, connection),
    framing,
    length:
      connectionHeaders.hasBody && connectionHeaders.length !== undefined
        ? Number(connectionHeaders.length)
        : undefined,
    isEnd: framing === 'none',
    upgrade: status === 101 ? switchedTo(connectionHeaders.upgrade, request.upgrade) : undefined,
    keepAliveMs:
      isKeptAlive && hasReliableEnd(framing, connectionHeaders)
        ? keepAliveTimeoutMs(connectionHeaders.keepAlive)
        : undefined,
  };
}

function readHeader(line: string, headers: string[], connectionHeaders: ConnectionHeaders): void {
  const colon = line.indexOf(':');
  // A space before the colon must be removed (RFC 9112, section 5.1).
  const raw = line.slice(0, endOfText(line, 0, colon));
  const name = fieldNameOf(raw);
  const value = trimmedValue(line, colon + 1, line.length);
  if (name === undefined || !isFieldValue(value)) throw new Http1Error('a header is malformed');
  switch (name.kind) {
    case 'content-length': {
      const { length: before } = connectionHeaders;
      connectionHeaders.length = readLength(value);
      if (before !== undefined && before !== connectionHeaders.length)
        throw new Http1Error('its Content-Length is invalid or ambiguous');
      return;
    }
    case 'connection':
      connectionHeaders.connection += `${connectionHeaders.connection === '' ? '' : ','}${value}`;
      return;
    case 'keep-alive':
      connectionHeaders.keepAlive = value;
      return;
    case 'transfer-encoding':
      connectionHeaders.coding =
        connectionHeaders.coding === undefined ? value.toLowerCase() : `${connectionHeaders.coding},${value}`;
      return;
    case 'expect':
    case 'host':
    case 'plain':
      headers.push(name.raw, value);
      return;
    case 'upgrade':
      connectionHeaders.upgrade = value;
      return;
    case 'hop':
    case 'proxy':
    case 'te':
    case 'trailer':
  }
}

/** Returns the protocol to which a 101 switches. It must be one that the request has offered. */
function switchedTo(named: string | undefined, offer: string | undefined): string {
  if (offer === undefined) throw new Http1Error('it switched protocols without an upgrade request');
  if (named === undefined) return offer;
  if (offer.toLowerCase().split(', ').includes(named.toLowerCase())) return named;
  throw new Http1Error('it switched to a protocol that was not offered');
}

/** Parses a `Content-Length`, whose value may be repeated (RFC 9112, section 6.3). */
function readLength(value: string): string {
  if (LENGTH.test(value)) return value;
  const [first = '', ...others] = value.split(/[\t ]*,[\t ]*/);
  if (!LENGTH.test(first) || others.some((other) => other !== first))
    throw new Http1Error('its Content-Length is invalid or ambiguous');
  return first;
}

function framingOf(status: number, isHead: boolean, { length, coding }: ConnectionHeaders): ResponseFraming {
  if (coding !== undefined && (length !== undefined || coding !== 'chunked'))
    throw new Http1Error('the framing of its body is ambiguous');
  if (status === 101) return 'until-close';
  if (isHead || status < 200 || status === 204 || status === 304) return 'none';
  if (coding !== undefined) return 'chunked';
  if (length === undefined) return 'until-close';
  return Number(length) === 0 ? 'none' : 'length';
}

/**
 * Whether the end of this response is certain, so that the connection can be reused. It is not if, for example, a 204
 * declares a body: some services then send that body, possibly later than the headers.
 */
function hasReliableEnd(
  kind: ResponseFraming,
  { coding, length = '0', hasBody }: ConnectionHeaders,
): boolean {
  if (kind === 'none') return coding === undefined && (hasBody || Number(length) === 0);
  return kind !== 'until-close';
}

/** Returns the instance's keep-alive timeout in ms, or 0 if it declares none. */
function keepAliveTimeoutMs(keepAlive: string): number {
  const seconds = /(?:^|,)\s*timeout=(\d{1,6})/i.exec(keepAlive)?.[1];
  return seconds === undefined ? 0 : Number(seconds) * 1_000;
}
