import { extractUrlCredentials } from '../../../service/extract-url-credentials.ts';
import { retryAfterMs } from '../../../service/retry-after.ts';
import { DeliveryRefusedError } from './alert-channel.ts';

/** Maximum length of the response body that is read to explain a rejection. */
const RESPONSE_LENGTH_MAX = 200;

/**
 * Posts JSON to a receiver, and reads only enough of the response to explain a rejection. Redirects are not followed,
 * because their target may be untrusted.
 *
 * @throws Error with the reason
 */
export async function postJson(
  url: URL,
  body: string,
  {
    headers = {},
    signal,
  }: { readonly headers?: Readonly<Record<string, string>>; readonly signal: AbortSignal },
): Promise<void> {
  const { url: plain, headers: login } = extractUrlCredentials(url);
  const response = await fetch(plain, {
    method: 'POST',
    body,
    signal,
    redirect: 'manual',
    headers: {
      'content-type': 'application/json',
      ...login,
      ...headers,
    },
  }).catch((error: unknown) => {
    const { cause, message } = error as Error;
    throw new Error(cause instanceof Error ? cause.message || message : message, { cause: error });
  });
  try {
    if (response.ok) return;
    const { status } = response;
    const location = response.headers.get('location');
    if (location !== null) throw new Error(`it redirects to ${location}: use that URL`);
    const afterMs = retryAfterMs(response.headers.get('retry-after'));
    throw new DeliveryRefusedError(`it responds with ${status}${await responseExcerpt(response)}`, afterMs);
  } finally {
    await response.body?.cancel().catch(() => undefined);
  }
}

async function responseExcerpt(response: Response): Promise<string> {
  const reader = response.body?.getReader();
  const { value } = (await reader?.read().catch(() => undefined)) ?? {};
  reader?.releaseLock();
  const text = Buffer.from(value?.subarray(0, RESPONSE_LENGTH_MAX) ?? []).toString();
  const line = text.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim();
  return line === '' ? '' : `: ${line}`;
}
