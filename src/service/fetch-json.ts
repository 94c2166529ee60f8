import { boundedText, ResponseError } from '../client/access/bounded-text.ts';
import { isRecord } from '../lib/base/is-object.ts';
import type { FetchDispatcher } from './instance-connections.ts';

const TIMEOUT_MS = 5_000;
/** Maximum document size. An issuer's key set takes a few KiB, and the description of a large API a few hundred KiB. */
const BYTES_MAX = 8 * 1_024 * 1_024;

/** Limits on the response, the connection pool to use, and further request headers. */
export interface FetchJsonOptions {
  /** Timeout in ms for the whole response: 5 s by default. */
  readonly timeoutMs?: number;
  /** Maximum response size in bytes: 8 MiB by default. */
  readonly bytesMax?: number;
  readonly dispatcher?: FetchDispatcher | undefined;
  readonly headers?: Readonly<Record<string, string>>;
}

/**
 * Fetches a JSON object from another server. Redirects are not followed, because the configuration should name the
 * final URL.
 *
 * @throws ResponseError, or SyntaxError if the response is not JSON
 */
export async function fetchJson(
  url: URL,
  { timeoutMs = TIMEOUT_MS, bytesMax = BYTES_MAX, dispatcher, headers }: FetchJsonOptions = {},
): Promise<Readonly<Record<string, unknown>>> {
  const response = await fetch(url, {
    headers: { ...headers, accept: 'application/json' },
    redirect: 'manual',
    signal: AbortSignal.timeout(timeoutMs),
    ...(dispatcher && { dispatcher }),
  });
  if (response.status !== 200) {
    await response.body?.cancel();
    throw new ResponseError(url.href, `responded with status ${response.status}`);
  }
  const text = await boundedText((response.body ?? []) as AsyncIterable<Uint8Array>, bytesMax, url.href);
  const value: unknown = JSON.parse(text);
  if (!isRecord(value)) throw new ResponseError(url.href, 'holds no JSON object');
  return value;
}
