import { until } from '../../../support/until.ts';

const TIMEOUT_MS = 120_000;
const CALLERS = 16;

/** Callers that send requests sequentially, and record the responses. */
export class Callers {
  /** How often each response body was received. */
  readonly responseCounts: Map<string, number> = new Map();
  readonly failures: unknown[] = [];
  readonly #loops: readonly Promise<void>[];
  #isFinished = false;

  /** Each caller repeatedly sends one of the requests. */
  constructor(url: string, requests: readonly RequestInit[]) {
    this.#loops = Array.from({ length: CALLERS }, (_, at) => this.#loop(url, requests[at % requests.length]));
  }

  /** Waits until this many more responses had this body. */
  async more(text: string, count = 50): Promise<void> {
    const before = this.responseCounts.get(text) ?? 0;
    await until(
      { what: `answers of ${text}`, timeoutMs: TIMEOUT_MS },
      () => (this.responseCounts.get(text) ?? 0) >= before + count,
    );
  }

  /** Stops the callers, and returns the failures. */
  async stop(): Promise<readonly unknown[]> {
    this.#isFinished = true;
    await Promise.all(this.#loops);
    return this.failures;
  }

  async #loop(url: string, request: RequestInit | undefined): Promise<void> {
    while (!this.#isFinished) {
      try {
        const response = await fetch(url, request);
        const text = await response.text();
        if (response.ok) this.responseCounts.set(text, (this.responseCounts.get(text) ?? 0) + 1);
        else this.failures.push(`${response.status} ${text}`);
      } catch (error) {
        this.failures.push(error);
      }
    }
  }
}
