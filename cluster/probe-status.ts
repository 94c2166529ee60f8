import { sendRequest } from '../src/lib/process/send-request.ts';

/** As many as `fetch` follows. */
const REDIRECTS_MAX = 20;
const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);

/**
 * Returns the status of a GET, after redirects to any origin. Unlike `fetch`, it reaches the ports that browsers block, such
 * as 6000 and 10080. Rejects if there is no response.
 */
export async function probeStatus(first: string, signal: AbortSignal): Promise<number> {
  let url = new URL(first);
  for (let redirects = 0; ; redirects++) {
    const response = await sendRequest({
      url,
      signal,
      agent: false,
      headers: { accept: '*/*', 'user-agent': 'node' },
    });
    const { statusCode = 0, headers } = response.resume();
    if (!REDIRECTS.has(statusCode) || headers.location === undefined || redirects === REDIRECTS_MAX)
      return statusCode;
    url = new URL(headers.location, url);
  }
}
