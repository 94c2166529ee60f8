import { posix } from 'node:path';
import type { RawResponse } from './raw-connection.ts';
import type { ReceivedRequest } from './recording-services.ts';

/** Result of a request through one proxy. */
export interface ProxyResult {
  /** The request as a service received it; undefined if no service did. */
  readonly arrival: ReceivedRequest | undefined;
  readonly response: RawResponse;
}

/** An intended difference between the gateway and nginx. */
interface Rule {
  /** The sentence in the gateway's manual that documents the difference. */
  readonly says: string;
  /** Header lines to ignore. */
  readonly ignores?: RegExp;
  /** Requests that the gateway rejects, matched by their request line. */
  readonly refuses?: RegExp;
  /** Requests that reach the service only through the gateway, matched by their request line. */
  readonly mends?: RegExp;
}

export const RULES: readonly Rule[] = [
  {
    says: 'Incoming `X-Forwarded-*` and `X-Request-Id` headers are dropped',
    ignores: /^x-(?:forwarded-\w+|request-id):/i,
  },
  { says: '`Forwarded` and `X-Real-IP` are always dropped', ignores: /^(?:forwarded|x-real-ip):/i },
  { says: 'the time allowed for the response', ignores: /^x-request-deadline-ms:/i },
  { says: 'the ID of this attempt, for', ignores: /^x-kvorum-span:/i },
  {
    says: 'Hop-by-hop headers such as `Keep-Alive` are not forwarded',
    ignores: /^(?:keep-alive:|http2-settings:|connection: *keep-alive$)/i,
  },
  { says: 'A response without `Date` gets one', ignores: /^date:/i },
  { says: '`%2F`, `%5C` and `\\` are rejected', refuses: /^\S+ [^ ?]*(?:%2F|%5C|\\)/i },
  // nginx does not escape them, and the services here run on Node.js, which rejects them.
  { says: 'Non-ASCII characters are percent-encoded in the path', mends: /^[^?]*[^ -~]/ },
  // `normalizePath` applies this rule.
  { says: 'Paths are normalized: `/a/../b` becomes `/b`, and repeated slashes are merged' },
];

/** Resolves dot segments, also escaped ones, and merges consecutive slashes. Other escapes keep their spelling. */
function normalizePath(path: string): string {
  const unescaped = path.replaceAll(/(?<=\/)(?:\.|%2e){1,2}(?=\/|$)/gi, decodeURIComponent);
  return posix.normalize(unescaped.replace(/\/\.\.?$/, '$&/'));
}

/** Returns the differences between a request through the gateway and through nginx, except those that the rules allow. */
export function differences(head: string, ours: ProxyResult, theirs: ProxyResult): readonly string[] {
  const [firstLine = ''] = head.split('\r\n', 1);
  if (ours.response.status === 'none') return ['gateway gives no answer'];
  const mayRefuse = RULES.some(({ refuses }) => refuses?.test(firstLine) === true);
  if (mayRefuse && ours.arrival === undefined && statusOf(ours.response) === '400') return [];
  const isMended = RULES.some(({ mends }) => mends?.test(firstLine) === true);
  if (isMended && theirs.arrival === undefined && statusOf(theirs.response) === '400') return [];
  const left = linesOf(ours, (path) => path);
  const right = linesOf(theirs, normalizePath);
  if (left.join('\n') === right.join('\n')) return [];
  const found = [...only('gateway', left, right), ...only('nginx  ', right, left)];
  return found.length > 0 ? found : [`the order differs: ${JSON.stringify([left, right])}`];
}

/** Returns the status code without the reason phrase, which HTTP/2 does not have. */
function statusOf({ status }: RawResponse): string {
  return status.split(' ')[1] ?? '';
}

function only(who: string, lines: readonly string[], others: readonly string[]): readonly string[] {
  const left = lines.filter((line) => !others.includes(line));
  return left.map((line) => `${who} ${JSON.stringify(line).slice(0, 300)}`);
}

function linesOf({ arrival, response }: ProxyResult, formOf: (path: string) => string): readonly string[] {
  const { status, headers, body } = response;
  // Each proxy has its own error pages for the requests that it rejects.
  if (arrival === undefined) return [`answer: ${statusOf(response)}`];
  const [path = '', ...query] = arrival.target.split(/(?=\?)/);
  return [
    `${arrival.service}: ${arrival.method} ${formOf(path)}${query.join('')}`,
    // Proxies put the headers that affect routing and framing first.
    ...sortedBy(
      arrival.headers.map((line) =>
        line.replace(/^transfer-encoding: chunked$/i, `Content-Length: ${arrival.body.length}`),
      ),
      (name) => (/^(?:host|content-length|transfer-encoding)$/.test(name) ? name : '~'),
    ),
    `body: ${arrival.body}`,
    `answer: ${status}`,
    // nginx changes the case of some header names.
    ...sortedBy(
      headers.filter((line) => !isLostByNginx(status, line)).map(body === '' ? asEmpty : String),
      (name) => name,
    ).map((line) => line.replace(/^[^:]+/, (name) => name.toLowerCase())),
    `body of the answer: ${body}`,
  ];
}

/** nginx drops these headers from a response without content, but only in HTTP/2. */
function isLostByNginx(status: string, line: string): boolean {
  return status === 'HTTP/2 204' && /^(?:content-type|last-modified):/i.test(line);
}

/** Normalizes the two ways of declaring an empty body. */
function asEmpty(line: string): string {
  return line.replace(/^transfer-encoding: chunked$/i, 'Content-Length: 0');
}

/** Sorts headers by their lower-case names, preserving the order of headers with equal keys. */
function sortedBy(lines: readonly string[], keyOf: (name: string) => string): readonly string[] {
  const key = (line: string): string => keyOf(line.slice(0, line.indexOf(':')).toLowerCase());
  return lines
    .filter(
      (line) => !/^x-arrival:/i.test(line) && !RULES.some(({ ignores }) => ignores?.test(line) === true),
    )
    .map((line) => ({ line, key: key(line) }))
    .toSorted((one, other) => (one.key < other.key ? -1 : one.key > other.key ? 1 : 0))
    .map(({ line }) => line);
}
