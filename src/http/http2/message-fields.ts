import { fieldNameOf, isFieldValue, trimmedValue } from '../field-names.ts';
import type { ResponseHead, Fields, RequestHead } from '../message.ts';

const LENGTH = /^\d{1,15}$/;
/** Valid request methods: uppercase letters, `_` and `-`. HTTP/1 services accept no other method names. */
const METHOD = /^[A-Z][A-Z_-]*$/;
/** Valid request paths. Other characters would end the path early in HTTP/1, and some services cut it at `#`. */
const PATH = /^(?:\/[!-"$-~\u0080-\u00FF]*|\*)$/;
const AUTHORITY = /^(?:\[[\dA-Fa-f:.]+\]|[\w.~-]+)(?::\d{0,5})?$/;
const SCHEME = /^https?$/i;
/** Matches a scheme at the start of `:authority`, where etcd clients put a whole URL: `http://10.0.0.1:2379`. */
const SCHEME_PREFIX = /^https?:\/\//i;
const STATUS = /^[1-9]\d\d$/;
const CONTINUE = '100-continue';
/** The error message for a CONNECT request, which is valid HTTP/2. */
export const NO_CONNECT = 'CONNECT is not supported here';

type PseudoField = ':method' | ':scheme' | ':authority' | ':path' | ':status';

const REQUEST_PSEUDO_FIELDS: readonly PseudoField[] = [':method', ':scheme', ':authority', ':path'];
const RESPONSE_PSEUDO_FIELDS: readonly PseudoField[] = [':status'];
const NONE: readonly PseudoField[] = [];

interface ParsedFields {
  readonly pseudo: Record<PseudoField, string | undefined>;
  readonly fields: string[];
  length: number | undefined;
  host: string | undefined;
  cookie: string | undefined;
  isAwaitingContinue: boolean;
  hasTrailers: boolean;
}

/**
 * Parses the headers of a request.
 *
 * @param scheme - the connection's actual scheme, since a client can claim any scheme
 * @returns the request head, or an error message
 */
export function readRequestHead(
  all: Fields,
  scheme: RequestHead['scheme'],
  isEnd: boolean,
  { ignoresAuthority = false }: { readonly ignoresAuthority?: boolean | undefined } = {},
): RequestHead | string {
  const parsed = parseFields(all, REQUEST_PSEUDO_FIELDS);
  if (typeof parsed === 'string') return parsed;
  const { pseudo, fields, length, host, isAwaitingContinue } = parsed;
  const { ':method': method = '', ':path': path = '', ':scheme': named = '' } = pseudo;
  const authority = ignoresAuthority ? '' : (pseudo[':authority'] ?? host ?? '').replace(SCHEME_PREFIX, '');
  if (!METHOD.test(method)) return 'its :method is missing or malformed';
  if (method === 'CONNECT') return NO_CONNECT;
  if (!PATH.test(path)) return 'its :path is missing or malformed';
  if (!SCHEME.test(named)) return 'its :scheme is neither http nor https';
  if (!ignoresAuthority && !AUTHORITY.test(authority)) return 'its :authority is missing or malformed';
  if (!ignoresAuthority && host !== undefined && host.toLowerCase() !== authority.toLowerCase())
    return 'its host differs from its :authority';
  if (isEnd && length !== undefined && length > 0) return 'its body is shorter than its content-length';
  return {
    version: '2.0',
    method,
    scheme,
    authority,
    path,
    fields,
    length,
    isEnd,
    upgrade: undefined,
    isAwaitingContinue: isAwaitingContinue && !isEnd,
  };
}

/**
 * Parses the headers of a response.
 *
 * @returns the response head, or an error message
 */
export function readResponseHead(all: Fields, isEnd: boolean): ResponseHead | string {
  const parsed = parseFields(all, RESPONSE_PSEUDO_FIELDS);
  if (typeof parsed === 'string') return parsed;
  const status = parsed.pseudo[':status'] ?? '';
  // Status 101 is rejected because an HTTP/2 connection cannot switch protocols.
  if (!STATUS.test(status) || status === '101') return 'its :status is missing or malformed';
  const { fields, length, hasTrailers } = parsed;
  const head = { status: Number(status), reason: '', fields, length, isEnd };
  return hasTrailers ? { ...head, hasTrailers } : head;
}

/** Returns the trailers, or an error message. Fields that are only valid in headers are omitted. */
export function readTrailers(all: Fields): Fields | string {
  const parsed = parseFields(all, NONE);
  return typeof parsed === 'string' ? parsed : parsed.fields;
}

function parseFields(all: Fields, names: readonly PseudoField[]): ParsedFields | string {
  const parsed: ParsedFields = {
    pseudo: {
      ':method': undefined,
      ':scheme': undefined,
      ':authority': undefined,
      ':path': undefined,
      ':status': undefined,
    },
    fields: [],
    length: undefined,
    host: undefined,
    cookie: undefined,
    isAwaitingContinue: false,
    hasTrailers: false,
  };
  let isPseudo = true;
  for (let at = 0; at < all.length; at += 2) {
    const name = all[at] ?? '';
    const value = all[at + 1] ?? '';
    if (!isFieldValue(value)) return 'a header contains an invalid character';
    if (name.startsWith(':')) {
      const known = names.find((each) => each === name);
      if (!isPseudo || known === undefined || parsed.pseudo[known] !== undefined)
        return 'a pseudo-header is unknown, repeated or out of order';
      parsed.pseudo[known] = value;
      continue;
    }
    isPseudo = false;
    const problem = readField(name, trimmedValue(value, 0, value.length), parsed);
    if (problem !== undefined) return problem;
  }
  if (parsed.cookie !== undefined) parsed.fields.push('cookie', parsed.cookie);
  return parsed;
}

/** Parses one field. Returns an error message if it is invalid. */
function readField(raw: string, value: string, parsed: ParsedFields): string | undefined {
  const name = fieldNameOf(raw);
  if (name === undefined || name.lower !== raw) return 'a header name is malformed';
  switch (name.kind) {
    case 'plain':
      // Clients send one field per cookie, but services expect a single field for all (RFC 9113, section 8.2.3).
      if (raw !== 'cookie') parsed.fields.push(raw, value);
      else parsed.cookie = parsed.cookie === undefined ? value : `${parsed.cookie}; ${value}`;
      return undefined;
    case 'content-length':
      if (!LENGTH.test(value) || parsed.length !== undefined)
        return 'its content-length is invalid or repeated';
      parsed.length = Number(value);
      return undefined;
    case 'host':
      if (parsed.host !== undefined) return 'it names several hosts';
      parsed.host = value;
      return undefined;
    case 'expect':
      if (value.toLowerCase() === CONTINUE) parsed.isAwaitingContinue = true;
      else parsed.fields.push(raw, value);
      return undefined;
    case 'te':
      if (value.toLowerCase() !== 'trailers') return 'its te header can only be trailers';
      parsed.fields.push(raw, value);
      return undefined;
    case 'trailer':
      parsed.hasTrailers = true;
      return undefined;
    case 'proxy':
      return undefined;
    case 'connection':
    case 'hop':
    case 'keep-alive':
    case 'transfer-encoding':
    case 'upgrade':
      return `HTTP/2 does not allow the header ${raw}`;
  }
}
