/**
 * Role of an HTTP header field:
 * - `plain`: an end-to-end header, which is forwarded;
 * - `proxy`: authentication with the next proxy;
 * - `hop`: a hop-by-hop header, which applies to one connection only;
 * - all other kinds control how the message is parsed.
 */
export type FieldKind =
  | 'plain'
  | 'proxy'
  | 'hop'
  | 'connection'
  | 'content-length'
  | 'expect'
  | 'host'
  | 'keep-alive'
  | 'te'
  | 'trailer'
  | 'transfer-encoding'
  | 'upgrade';

/** Number of request headers after which a Node.js server drops the others, unless it sets `maxHeadersCount`. */
export const NODE_HEADERS_MAX = 1_000;

export interface FieldName {
  /** The name as it was spelled. Keeping this string instead of the parsed one makes later lookups cheap. */
  readonly raw: string;
  readonly lower: string;
  readonly kind: FieldKind;
  /** Position in `STABLE_FIELDS`, or -1. */
  readonly stableIndex: number;
}

/**
 * Headers that rarely change from one message to the next. None holds a secret, since comparing it with another
 * client's value could leak it through timing.
 */
const STABLE_FIELDS = (
  'accept accept-encoding cache-control content-length content-type date grpc-accept-encoding grpc-status server te ' +
  'user-agent vary x-forwarded-host x-forwarded-proto x-kvorum-target x-request-deadline-ms'
).split(' ');

const KINDS: ReadonlyMap<string, FieldKind> = new Map<string, FieldKind>([
  ['connection', 'connection'],
  ['content-length', 'content-length'],
  ['expect', 'expect'],
  ['host', 'host'],
  ['http2-settings', 'hop'],
  ['keep-alive', 'keep-alive'],
  ['proxy-authenticate', 'proxy'],
  ['proxy-authorization', 'proxy'],
  ['proxy-connection', 'hop'],
  ['te', 'te'],
  ['trailer', 'trailer'],
  ['transfer-encoding', 'transfer-encoding'],
  ['upgrade', 'upgrade'],
]);

/**
 * Names of all headers that concern the connection or control how a message is parsed. A proxy sets these headers
 * itself instead of forwarding them.
 */
export const PROXY_CONTROLLED_FIELDS: ReadonlySet<string> = new Set(KINDS.keys());

const TOKEN = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/;
// oxlint-disable-next-line no-control-regex -- these are what a value must not hold
const NOT_IN_VALUE = /[^\t\u0020-\u007E\u0080-\u00FF]/;

/** Cache of parsed header names, keyed by their original spelling. Most requests use the same few names. */
const SEEN = new Map<string, FieldName>();
const SEEN_MAX = 1_000;
const SEEN_LENGTH_MAX = 64;

/** Returns the lower-case name and the kind of a header. Undefined if its name is malformed (RFC 9110, section 5.1). */
export function fieldNameOf(raw: string): FieldName | undefined {
  const seen = SEEN.get(raw);
  if (seen !== undefined) return seen;
  if (!TOKEN.test(raw)) return undefined;
  // Copy the name, because a sliced string would keep its whole parent string in memory.
  const copy = Buffer.from(raw, 'latin1').toString('latin1');
  const lower = copy.toLowerCase();
  const stableIndex = STABLE_FIELDS.indexOf(lower);
  const name: FieldName = { raw: copy, lower, kind: KINDS.get(lower) ?? 'plain', stableIndex };
  if (copy.length > SEEN_LENGTH_MAX) return name;
  if (SEEN.size >= SEEN_MAX) SEEN.clear();
  SEEN.set(copy, name);
  return name;
}

/** Returns the first value of a header, given its name in lower case. */
export function fieldValue(fields: readonly string[], name: string): string | undefined {
  for (let at = 0; at < fields.length; at += 2) {
    const each = fields[at] ?? '';
    if (each.length === name.length && (each === name || each.toLowerCase() === name)) return fields[at + 1];
  }
  return undefined;
}

/** Request headers by their names in lower case. */
export type RequestHeaders = Readonly<Record<string, string | undefined>>;

/** Request headers that hold no list. Only the first of several counts, as in Node. */
const SINGLE_VALUED = /^(?:authorization|content-type|from|if-(?:un)?modified-since|referer|user-agent)$/;

/** Returns the headers of a request by name. The values of a repeated header are joined. */
export function headersOf(authority: string, fields: readonly string[]): RequestHeaders {
  const headers = Object.create(null) as Record<string, string | undefined>;
  if (authority !== '') headers['host'] = authority;
  for (let at = 0; at < fields.length; at += 2) {
    const name = fieldNameOf(fields[at] ?? '')?.lower ?? '';
    const before = headers[name];
    const value = fields[at + 1] ?? '';
    if (before === undefined) headers[name] = value;
    else if (!SINGLE_VALUED.test(name)) headers[name] = `${before}${name === 'cookie' ? ';' : ','} ${value}`;
  }
  return headers;
}

/** Splits text at each CRLF. `split` takes longer, because it leaves V8's compiled code. */
export function splitLines(text: string): readonly string[] {
  const lines: string[] = [];
  let from = 0;
  for (let end = text.indexOf('\r\n'); end >= 0; end = text.indexOf('\r\n', from)) {
    lines.push(text.slice(from, end));
    from = end + 2;
  }
  lines.push(text.slice(from));
  return lines;
}

/** Whether this is a valid header value. Each character is one byte. */
export function isFieldValue(value: string): boolean {
  return !NOT_IN_VALUE.test(value);
}

/**
 * Strips surrounding spaces and tabs. Avoids `trim`, which would also remove the byte 0xA0 (a no-break space in
 * Latin-1) and so corrupt UTF-8 characters such as `à`.
 */
export function trimmedValue(line: string, from: number, to: number): string {
  let start = from;
  while (start < to && isSpace(line, start)) start++;
  return line.slice(start, endOfText(line, start, to));
}

/** Returns the end offset of a part of a line, excluding trailing spaces and tabs. */
export function endOfText(line: string, from: number, to: number): number {
  let end = Math.max(from, to);
  while (end > from && isSpace(line, end - 1)) end--;
  return end;
}

function isSpace(line: string, at: number): boolean {
  const code = line.charCodeAt(at);
  return code === 32 || code === 9;
}
