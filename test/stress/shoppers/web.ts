import { setTimeout as sleep } from 'node:timers/promises';

/** A request as a browser sends it. */
export interface WebRequest {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  /** Session token, or the key of a service. */
  readonly token?: string;
  readonly body?: object;
  /** Idempotency key, which is the same for every retry of the request. */
  readonly key: string;
}

export interface WebResponse {
  readonly status: number;
  readonly body: unknown;
}

/** With these statuses the outcome may be unknown, so the request is retried. */
const RETRYABLE_STATUSES: readonly number[] = [502, 503, 504];
const TOTAL_TIMEOUT_MS = 120_000;
const ATTEMPT_TIMEOUT_MS = 15_000;
const RETRY_DELAY_MS = 100;

/**
 * HTTP client for several servers of one shop. A request that gets no response is retried on the next server, with the
 * same idempotency key.
 */
export class Web {
  readonly #urls: readonly string[];
  #nextServer = 0;
  /** Number of retries. */
  repetitions = 0;

  constructor(urls: readonly string[]) {
    this.#urls = urls;
  }

  /** @throws Error if no server responds for two minutes */
  async send(request: WebRequest): Promise<WebResponse> {
    const deadlineMs = performance.now() + TOTAL_TIMEOUT_MS;
    while (performance.now() < deadlineMs) {
      const response = await this.#try(request);
      if (response !== undefined) return response;
      this.repetitions++;
      await sleep(RETRY_DELAY_MS);
    }
    throw new Error(`${request.method} ${request.path} got no answer in ${TOTAL_TIMEOUT_MS} ms`);
  }

  async #try({ method, path, token, body, key }: WebRequest): Promise<WebResponse | undefined> {
    const url = this.#urls[this.#nextServer++ % this.#urls.length] ?? '';
    try {
      const response = await fetch(`${url}${path}`, {
        method,
        headers: {
          'idempotency-key': key,
          ...(body !== undefined && { 'content-type': 'application/json' }),
          ...(token !== undefined && { authorization: `Bearer ${token}` }),
        },
        ...(body !== undefined && { body: JSON.stringify(body) }),
        signal: AbortSignal.timeout(ATTEMPT_TIMEOUT_MS),
      });
      const text = await response.text();
      if (RETRYABLE_STATUSES.includes(response.status)) return undefined;
      return { status: response.status, body: text === '' ? undefined : JSON.parse(text) };
    } catch {
      return undefined;
    }
  }
}
