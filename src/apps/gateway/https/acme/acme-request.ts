import type { IncomingHttpHeaders } from 'node:http';
import type { SecureContext } from 'node:tls';
import { readBounded } from '../../../../lib/process/read-bounded.ts';
import { sendRequest } from '../../../../lib/process/send-request.ts';

/** Response of a CA. */
export interface AcmeResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

export interface AcmeCall {
  readonly method: 'GET' | 'HEAD' | 'POST';
  readonly body?: string | undefined;
  /** Trust store for the CA's server certificate. Defaults to Node's. */
  readonly trust: SecureContext | undefined;
  readonly signal: AbortSignal;
}

const RESPONSE_TIMEOUT_MS = 30_000;
/** Maximum length of a response in characters. A certificate chain has a few thousand. */
const LENGTH_MAX = 1_000_000;

/** Sends one request to a CA. */
export async function sendAcmeRequest(
  url: string,
  { method, body, trust, signal }: AcmeCall,
): Promise<AcmeResponse> {
  let failure: Error | undefined;
  const response = await sendRequest({
    url: new URL(url),
    requiresTls: true,
    body,
    method,
    agent: false,
    signal,
    headers: {
      'user-agent': 'kvorum',
      ...(body !== undefined && {
        'content-type': 'application/jose+json',
        'content-length': Buffer.byteLength(body),
      }),
    },
    ...(trust && { secureContext: trust }),
    onRequest: (request, send) => {
      const timer = setTimeout(
        () => request.destroy(new Error('the CA did not respond in time')),
        RESPONSE_TIMEOUT_MS,
      );
      request.on('close', () => clearTimeout(timer)).on('error', (error) => (failure = error));
      send();
    },
  });
  // Prefer the request's error: if the request fails during the body, the response only reports "aborted".
  const { chunks, isTooLong } = await readBounded<string>(response.setEncoding('utf8'), LENGTH_MAX).catch(
    (error: Error) => Promise.reject(failure ?? error),
  );
  if (isTooLong) throw new Error("the CA's response is too large");
  return { status: response.statusCode ?? 0, headers: response.headers, text: chunks.join('') };
}
