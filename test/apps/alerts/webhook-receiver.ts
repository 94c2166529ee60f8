import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Message } from '../../../src/apps/alerts/message.ts';
import { until } from '../../support/until.ts';

export interface Received {
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  readonly message: Message;
}

/** A webhook receiver for alerts. */
export class WebhookReceiver implements AsyncDisposable {
  readonly #server: Server;
  /** All posted messages, including rejected ones. */
  readonly received: Received[] = [];
  /** Statuses of the next responses, in order. Later responses have status 204. */
  readonly statuses: (number | 'no response')[] = [];
  readonly headers: Record<string, string> = {};

  private constructor(server: Server) {
    this.#server = server;
  }

  static async open(): Promise<WebhookReceiver> {
    const server = createServer((request, response) => {
      void text(request).then((body) => {
        hook.received.push({ headers: request.headers, body, message: JSON.parse(body) as Message });
        const status = hook.statuses.shift() ?? 204;
        if (status !== 'no response') response.writeHead(status, hook.headers).end();
      });
    });
    const hook = new WebhookReceiver(server);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return hook;
  }

  get url(): URL {
    return new URL(`http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/hook`);
  }

  /** Waits for a message with the given state, name and subject. */
  message(title: string): Promise<Received> {
    return until(`the message "${title}"`, async () =>
      this.received.find(
        ({ message: { state, name, subject } }) => `${state} ${name} ${subject}`.trimEnd() === title,
      ),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}
