import { RunningTimer } from '../../../http/sockets/running-timer.ts';
import { type SendOptions, sendRequest } from '../../../lib/process/send-request.ts';
import { describeTlsFailure } from '../../../lib/tls/describe-tls-failure.ts';

/** Timeout in ms for a health check. */
export const HEALTH_CHECK_TIMEOUT_MS = 1_000;
const REDIRECTS_MAX = 5;

/**
 * Runs an HTTP/1 health check, following redirects within the instance. Returns the problem, or undefined for 2xx.
 *
 * @param options - TLS options and headers, if the instance needs them
 */
export async function checkHttp1Health(url: URL, options: SendOptions): Promise<string | undefined> {
  const late = new AbortController();
  using _timer = new RunningTimer(HEALTH_CHECK_TIMEOUT_MS, () => late.abort());
  let target = url;
  for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
    const {
      status,
      location,
      problem = 'no response',
    } = await sendHealthRequest(target, options, late.signal);
    if (status === 0) return problem;
    if (status >= 200 && status < 300) return undefined;
    const isRedirect = status >= 300 && status < 400 && location !== undefined;
    if (!isRedirect || !URL.canParse(location, target.href)) return `status ${status}`;
    target = new URL(location, target);
    if (target.origin !== url.origin) return `redirected to ${target.origin}, which is not the instance`;
  }
  return `redirected more than ${REDIRECTS_MAX} times`;
}

interface HealthResponse {
  /** Status of the response; 0 if none arrived in time. */
  readonly status: number;
  readonly location?: string | undefined;
  /** Why there was no response, if the cause is a certificate problem. */
  readonly problem?: string | undefined;
}

/**
 * Sends one health check request. It avoids `fetch`, which rejects some ports (such as 6000 and 10080) and retains
 * 20 KB per address forever.
 */
function sendHealthRequest(url: URL, options: SendOptions, signal: AbortSignal): Promise<HealthResponse> {
  return sendRequest({ url, ...options, agent: false, signal }).then(
    (response) => {
      response.destroy();
      return { status: response.statusCode ?? 0, location: response.headers.location };
    },
    (error: Error) => ({ status: 0, problem: describeTlsFailure(error) }),
  );
}
