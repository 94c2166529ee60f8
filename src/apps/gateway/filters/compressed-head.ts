import Negotiator from 'negotiator';

/** Content codings, cheapest first. Their output sizes are similar. */
export type Coding = 'zstd' | 'gzip' | 'br';

/** The library's declarations lack the option `preferred`, which breaks ties. */
interface EncodingNegotiator {
  encoding(
    available: readonly string[],
    options: { readonly preferred: readonly string[] },
  ): string | undefined;
}

/** Minimum body size in bytes for compression. A smaller body fits into one packet anyway. */
const BYTES_MIN = 1_024;

/** Text content types, except event streams and gRPC. */
const COMPRESSIBLE =
  /^(?:text\/(?!event-stream)|image\/svg\+xml|application\/(?!grpc)(?:[\w.-]+\+)?(?:x-)?(?:json|ndjson|xml|javascript|ecmascript)(?:$|[\s;]))/i;
/** Headers that become invalid when the body is compressed. */
const REPLACED = /^(?:content-length|content-encoding|accept-ranges)$/;
/** Checksum headers, which cover the exact bytes of the body. A response with one of them is not compressed. */
const DIGEST = /^(?:content-md5|digest|content-digest|repr-digest)$/;

/** Negotiates the content coding; undefined if the client accepts none of the supported ones. */
export function codingFor(
  acceptEncoding: string | undefined,
  supported: readonly Coding[],
): Coding | undefined {
  if (acceptEncoding === undefined) return undefined;
  // A wildcard is no proof that the client can decode a coding.
  const preferred = supported.filter((coding) => acceptEncoding.toLowerCase().includes(coding));
  const negotiator: EncodingNegotiator = new Negotiator({ headers: { 'accept-encoding': acceptEncoding } });
  const best = negotiator.encoding([...preferred, 'identity'], { preferred });
  return preferred.find((coding) => coding === best);
}

interface BodyInfo {
  readonly canCompress: boolean;
  /** Whether `Vary` already covers `Accept-Encoding`. */
  readonly isVaried: boolean;
}

export interface CompressedHead {
  /** Alternating names and values. */
  readonly headers: string[];
  /** Coding to apply to the body; undefined if it stays uncompressed. */
  readonly coding: Coding | undefined;
}

/**
 * Rewrites the headers of a response whose body may be compressed (RFC 9110, sections 8.8.3 and 12.5.5).
 *
 * @param headers - alternating names and values
 * @param coding - undefined if the client accepts none
 * @param condition - `If-None-Match` of the request
 */
export function compressHead(
  status: number,
  headers: string[],
  coding: Coding | undefined,
  condition = '',
): CompressedHead {
  const { canCompress, isVaried } = bodyInfoOf(status, headers);
  const isKnown = status === 304;
  if (!canCompress && !isKnown) return { headers, coding: undefined };
  const all = isVaried ? headers : [...headers, 'Vary', 'Accept-Encoding'];
  if (coding === undefined) return { headers: all, coding };
  const changed: string[] = [];
  for (let at = 0; at < all.length; at += 2) {
    const name = all[at] ?? '';
    const value = all[at + 1] ?? '';
    const lower = name.toLowerCase();
    if (lower === 'etag') changed.push(name, weakTag(value, isKnown ? condition : undefined));
    else if (isKnown || !REPLACED.test(lower)) changed.push(name, value);
  }
  if (isKnown) return { headers: changed, coding: undefined };
  return { headers: [...changed, 'Content-Encoding', coding], coding };
}

/**
 * Makes an ETag weak, because the compressed bytes differ from the service's.
 *
 * @param condition - for a 304, the request's `If-None-Match`; if it lacks the weak form, the ETag stays unchanged
 */
function weakTag(tag: string, condition: string | undefined): string {
  const weak = tag.startsWith('"') ? `W/${tag}` : tag;
  return condition === undefined || condition.includes(weak) ? weak : tag;
}

function bodyInfoOf(status: number, headers: readonly string[]): BodyInfo {
  let isText = false;
  let isVaried = false;
  let isFixed = status < 200 || status === 204 || status === 206;
  for (let at = 0; at < headers.length; at += 2) {
    const value = headers[at + 1] ?? '';
    const name = (headers[at] ?? '').toLowerCase();
    if (name === 'content-type') isText = COMPRESSIBLE.test(value);
    else if (name === 'content-length') isFixed ||= Number(value) < BYTES_MIN;
    else if (name === 'content-encoding') isFixed ||= value.toLowerCase() !== 'identity';
    else if (name === 'cache-control') isFixed ||= /\bno-transform\b/i.test(value);
    else if (name === 'vary') isVaried ||= /(?:^|[\s,])(?:accept-encoding|\*)(?:$|[\s,])/i.test(value);
    else if (DIGEST.test(name)) isFixed = true;
  }
  return { canCompress: isText && !isFixed, isVaried };
}

/**
 * Adds the strong form of each weak ETag in `If-None-Match`. The client has the weak ETag of the compressed response,
 * but the service knows only the strong one.
 */
export function withStrongTags(condition: string): string {
  return condition.replaceAll(/W\/("[^"]*")/g, 'W/$1, $1');
}
