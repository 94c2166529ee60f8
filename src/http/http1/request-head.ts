import { fieldNameOf, isFieldValue, splitLines, trimmedValue } from '../field-names.ts';
import type { RequestHead } from '../message.ts';
import { withoutConnectionFields } from './connection-fields.ts';
import { Http1Error } from './http1-error.ts';
import { unambiguousHost, expectationOf, hasAmbiguousLength } from './request-rules.ts';

/** A parsed request head, with its framing and keep-alive state. */
export interface ParsedRequest {
  readonly head: RequestHead;
  readonly isChunked: boolean;
  /** Whether this is the client's last request on the connection. */
  readonly isLast: boolean;
}

/** Request line pattern. Allows non-ASCII bytes in the target, because some client scripts send them unescaped. */
const REQUEST_LINE = /^([A-Z][A-Z_-]*) ([\u0021-\u007E\u0080-\u00FF]+) HTTP\/1\.([01])$/;
/** First byte of a TLS handshake. */
const TLS_HANDSHAKE = 22;
const HOST_IN_TARGET = /^https?:\/\/([^/?]*)/i;
const LENGTH = /^\d{1,15}$/;
const CLOSE = /(?:^|,)[\t ]*close[\t ]*(?:,|$)/;
const KEEP_ALIVE = /(?:^|,)[\t ]*keep-alive[\t ]*(?:,|$)/;
const UPGRADE = /(?:^|,)[\t ]*upgrade[\t ]*(?:,|$)/;
const TRAILERS = /(?:^|,)[\t ]*trailers[\t ]*(?:,|$)/i;
/** A protocol in `Upgrade`: a name and an optional version (RFC 9110, section 7.8). */
const PROTOCOL = /^[\w.+-]+(?:\/[\w.+-]+)?$/;
/** Protocols that carry further HTTP requests, which would bypass the routes and their authentication. */
const CARRIES_HTTP = /^(?:h2|http(?:$|[/\ds])|tls)/i;

interface RequestLine {
  readonly method: string;
  readonly path: string;
  readonly isHttp10: boolean;
}

/** Headers that determine how the request is parsed. */
interface ControlHeaders {
  length: number | undefined;
  coding: string | undefined;
  connection: string;
  hosts: number;
  host: string | undefined;
  expect: string | undefined;
  upgrade: string | undefined;
}

/**
 * Parses the request line and headers (RFC 9112). To prevent request smuggling, rejects anything that other servers
 * could parse as a different request.
 *
 * @param text - all lines before the empty line
 * @throws Http1Error
 */
export function readRequestHead(text: string, scheme: RequestHead['scheme']): ParsedRequest {
  const lines = splitLines(text);
  const { method, path, isHttp10 } = readRequestLine(lines[0] ?? '');
  const headers: ControlHeaders = {
    length: undefined,
    coding: undefined,
    connection: '',
    hosts: 0,
    host: undefined,
    expect: undefined,
    upgrade: undefined,
  };
  const fields: string[] = [];
  for (let at = 1; at < lines.length; at++) readField(lines[at] ?? '', fields, headers);
  const { length, coding, connection } = headers;
  if (hasAmbiguousLength(isHttp10, coding)) throw new Http1Error('HTTP/1.0 does not support chunked bodies');
  if (coding !== undefined && length !== undefined)
    throw new Http1Error('a request cannot have both Content-Length and Transfer-Encoding');
  const inTarget = path.startsWith('/') ? undefined : HOST_IN_TARGET.exec(path)?.[1];
  const authority = unambiguousHost({ isHttp10, count: headers.hosts, host: headers.host, inTarget });
  if (authority === undefined) throw new Http1Error('the request names no host, or several', 'unclear-host');
  const isEnd = coding === undefined && (length ?? 0) === 0;
  const expectation = expectationOf(isHttp10, headers.expect);
  if (expectation === 'unknown') fields.push('expect', headers.expect ?? '');
  const offers =
    !isHttp10 && coding === undefined && headers.upgrade !== undefined && UPGRADE.test(connection);
  const head: RequestHead = {
    version: isHttp10 ? '1.0' : '1.1',
    method,
    scheme,
    authority,
    path,
    fields: withoutConnectionFields(fields, connection),
    length,
    isEnd,
    upgrade: offers ? upgradeOf(headers.upgrade ?? '', isEnd && method === 'GET') : undefined,
    isAwaitingContinue: !isEnd && expectation === 'continue',
  };
  const isLast = CLOSE.test(connection) || (isHttp10 && !KEEP_ALIVE.test(connection));
  return { head, isChunked: coding !== undefined, isLast };
}

/**
 * Returns the offered protocols to which a connection may switch; undefined if there is none.
 *
 * @param isHandshake - whether the request can open a WebSocket: a GET without a body
 */
function upgradeOf(offer: string, isHandshake: boolean): string | undefined {
  if (offer.toLowerCase() === 'websocket') return isHandshake ? 'websocket' : undefined;
  const names = offer.split(/[\t ]*,[\t ]*/);
  const allowed = names.filter((name) => PROTOCOL.test(name) && !CARRIES_HTTP.test(name));
  return allowed.length === 0 ? undefined : allowed.join(', ');
}

/**
 * Checks that the first byte of a request is an uppercase letter, as in an HTTP method.
 *
 * @throws Http1Error
 */
export function checkMethodStart(byte = 0): void {
  if (byte === TLS_HANDSHAKE) throw new Http1Error('this port does not speak TLS', 'tls');
  if (byte < 65 || byte > 90) throw new Http1Error('a request must start with an uppercase method');
}

/**
 * Parses the request line.
 *
 * @throws Http1Error
 */
export function readRequestLine(line: string): RequestLine {
  const [, method, path, minor] = REQUEST_LINE.exec(line) ?? [];
  if (method === undefined || path === undefined) {
    checkMethodStart(line.charCodeAt(0));
    if (line.includes('\n')) throw new Http1Error('the request line and each header must end with CRLF');
    throw new Http1Error(
      / HTTP\/1\.[01]$/.test(line)
        ? 'the request line must be a method, a target and the version, separated by single spaces'
        : 'the first line of a request must end with HTTP/1.1 or HTTP/1.0',
    );
  }
  // CONNECT would turn the connection into a tunnel, and PRI starts an HTTP/2 connection.
  if (method === 'CONNECT' || method === 'PRI') throw new Http1Error(`${method} is not supported here`);
  return { method, path, isHttp10: minor === '0' };
}

function readField(line: string, fields: string[], headers: ControlHeaders): void {
  const colon = line.indexOf(':');
  const raw = line.slice(0, Math.max(colon, 0));
  const name = fieldNameOf(raw);
  const value = trimmedValue(line, colon + 1, line.length);
  if (name === undefined || !isFieldValue(value))
    throw new Http1Error('a header must be a name, a colon and a value, and end with CRLF');
  switch (name.kind) {
    case 'plain':
      fields.push(name.raw, value);
      return;
    case 'content-length':
      if (headers.length !== undefined || !LENGTH.test(value))
        throw new Http1Error('the Content-Length is invalid or repeated');
      headers.length = Number(value);
      return;
    case 'transfer-encoding':
      if (headers.coding !== undefined || value.toLowerCase() !== 'chunked')
        throw new Http1Error('Transfer-Encoding must be chunked, and nothing else');
      headers.coding = value;
      return;
    case 'connection':
      headers.connection += `${headers.connection === '' ? '' : ','}${value.toLowerCase()}`;
      return;
    case 'host':
      headers.hosts++;
      headers.host = value;
      return;
    case 'expect':
      headers.expect = headers.expect === undefined ? value : `${headers.expect}, ${value}`;
      return;
    case 'upgrade':
      headers.upgrade = value;
      return;
    case 'te':
      // Forward `TE: trailers`, which gRPC servers require. Unlike the other values of `TE`, it applies end to end.
      if (TRAILERS.test(value)) fields.push(raw, 'trailers');
      return;
    case 'hop':
    case 'keep-alive':
    case 'proxy':
    case 'trailer':
  }
}
