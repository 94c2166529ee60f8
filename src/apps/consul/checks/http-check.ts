import type { IncomingMessage } from 'node:http';
import { CHECK_OUTPUT_LENGTH_MAX } from '../../../core/machine/features/registry/registry-limits.ts';
import { readBounded } from '../../../lib/process/read-bounded.ts';
import { sendRequest } from '../../../lib/process/send-request.ts';
import type { CheckWork } from './check-definition.ts';
import { outcome, type Outcome } from './outcome.ts';
import type { ReachableTargets } from './reachable-targets.ts';

const REDIRECTS_MAX = 10;

type HttpWork = Extract<CheckWork, { readonly kind: 'http' }>;

/** Runs an HTTP health check: 2xx passes, 429 warns, and everything else is critical. */
export async function checkHttp(
  work: HttpWork,
  targets: ReachableTargets,
  signal: AbortSignal,
): Promise<Outcome> {
  let url = new URL(work.url);
  for (let redirects = 0; ; redirects++) {
    const response = await ask(url, work, targets, signal);
    const { statusCode: status = 0, headers, statusMessage = '' } = response;
    const isRedirect = [301, 302, 303, 307, 308].includes(status) && headers.location !== undefined;
    if (isRedirect && work.followsRedirects) {
      response.destroy();
      if (redirects === REDIRECTS_MAX) return outcome('critical', `stopped after ${REDIRECTS_MAX} redirects`);
      url = new URL(headers.location ?? '', url);
      continue;
    }
    const text = `HTTP ${work.method} ${work.url}: ${status} ${statusMessage} Output: ${await readBodyPrefix(response)}`;
    if (status === 429) return outcome('warning', text);
    return outcome(status >= 200 && status < 300 ? 'passing' : 'critical', text);
  }
}

function ask(
  url: URL,
  { method, headers, body, tls }: HttpWork,
  targets: ReachableTargets,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const host = url.hostname.replaceAll(/[[\]]/g, '');
  targets.require(host);
  return sendRequest({
    url,
    body,
    method,
    signal,
    // Open a new connection for each run, because a reused one would not show whether new clients can connect.
    agent: false,
    lookup: targets.lookup as never,
    headers: {
      'user-agent': 'Consul Health Check',
      accept: 'text/plain, text/*, */*',
      connection: 'close',
      ...headers,
    },
    ...(url.protocol === 'https:' && {
      rejectUnauthorized: !tls.takesAny,
      ...(tls.serverName !== undefined && { servername: tls.serverName }),
    }),
  });
}

/** Reads as much of a response body as a check's output can hold. */
async function readBodyPrefix(response: IncomingMessage): Promise<string> {
  const { chunks } = await readBounded<string>(response.setEncoding('utf8'), CHECK_OUTPUT_LENGTH_MAX);
  response.destroy();
  return chunks.join('');
}
