import { request as requestPlainly } from 'node:http';
import { request as requestSecurely, type RequestOptions } from 'node:https';
import { onTestFinished } from 'vitest';
import { until } from '../../../support/until.ts';

/** An HTTP request, whose response may be a stream. */
export class OpenRequest {
  /** 0 until the headers arrive. */
  status = 0;
  text = '';
  isClosed = false;
  readonly close: () => void;
  readonly #line: string;

  /**
   * @param line - such as `GET /v1/keys`
   * @param body - sent as JSON. If it is a promise, the headers are sent first
   */
  constructor(url: string, line: string, options: RequestOptions, body?: unknown) {
    this.#line = line;
    const [method, path = ''] = line.split(' ');
    const send = url.startsWith('https:') ? requestSecurely : requestPlainly;
    const request = send(new URL(path, url), { method, agent: false, ...options }, (response) => {
      this.status = response.statusCode ?? 0;
      response.on('data', (chunk) => (this.text += String(chunk))).on('close', () => (this.isClosed = true));
    });
    request.on('error', () => (this.isClosed = true));
    if (body !== undefined) request.setHeader('content-type', 'application/json');
    if (body instanceof Promise) request.flushHeaders();
    void Promise.resolve(body).then((value) => request.end(JSON.stringify(value)));
    this.close = () => void request.destroy();
    onTestFinished(this.close);
  }

  get isSuccess(): boolean {
    return this.status >= 200 && this.status < 300;
  }

  /** Closes the request once its response has ended, or has sent `enough`. */
  async finish(enough?: RegExp): Promise<this> {
    await until(`the response to ${this.#line}`, () => this.isClosed || enough?.test(this.text));
    this.close();
    return this;
  }

  /** Waits for the start of a stream, as a `Wait` does. */
  async follow(start: RegExp): Promise<() => string> {
    await until(`${start} from ${this.#line}`, () => start.test(this.text));
    return () => this.text;
  }
}
