import { connect } from 'node:net';
import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { resetSocket } from '../faults/reset-socket.ts';
import { SILENT_PATH } from './instance.ts';
import { type LoadRequest, type LoadConnection, writeHttp1, writeHttp2 } from './load-connection.ts';

/** Points at which a client aborts: during the request headers or body, before the response, or during it. */
const ABORT_POINTS = ['head', 'body', 'waiting', 'answer'] as const;

/** Paths of the services, one per HTTP version. */
const SERVICES = ['/a', '/b'];
/** Upper bound on the bytes that an HTTP/2 gateway sends before its response. */
const GREETING_BYTES_MAX = 200;

/** Most requests and responses are short, as in a typical API. */
const SHORT_BYTES_MAX = 2_000;
const LONG_BYTES_MAX = 100_000;
const LONG_SHARE = 0.02;
/** More than a connection sends at once, so that part of the response is still unsent when the client aborts. */
const RESPONSE_BYTES = 200_000;
const ABORT_DELAY_MS_MAX = 5;

/** A client that sends requests sequentially, and sometimes aborts one. */
export class AbortingClient {
  readonly #url: URL;
  readonly #random: SeededRandom;
  readonly #connection: LoadConnection;

  /** @param connection - the connection for its complete requests */
  constructor(url: string, random: SeededRandom, connection: LoadConnection) {
    this.#url = new URL(url);
    this.#random = random;
    this.#connection = connection;
  }

  /** Sends a complete request. Returns what is wrong with the response, if anything. */
  ask(): Promise<string | undefined> {
    const wantedBytes = this.#drawBytes();
    const path = `${this.#random.pick(SERVICES)}/${wantedBytes}`;
    const isGet = this.#random.chance(0.5);
    return this.#connection.ask(isGet ? { path, wantedBytes } : this.#drawPost(path, wantedBytes));
  }

  /** Starts a request, and aborts it at a random point. */
  abort(): Promise<void> {
    const random = this.#random;
    const moment = random.pick(ABORT_POINTS);
    const last = moment === 'waiting' ? SILENT_PATH : RESPONSE_BYTES;
    const request = this.#drawPost(`${random.pick(SERVICES)}/${last}`, RESPONSE_BYTES);
    const delayMs = random.integer(0, ABORT_DELAY_MS_MAX);
    const connection = this.#connection;
    if (connection.cancel !== undefined && random.chance(0.5)) {
      const length = request.body?.length ?? 0;
      const sentBytes = { head: 0, body: random.integer(0, length - 1), waiting: length, answer: undefined };
      return connection.cancel(request, sentBytes[moment], delayMs);
    }
    const isHttp2 = connection.cancel !== undefined;
    const [head, body] = isHttp2 ? writeHttp2(request) : writeHttp1(request);
    const sent = {
      head: head.slice(0, random.integer(1, head.length - 1)),
      body: head + body.slice(0, random.integer(0, body.length - 1)),
      waiting: head + body,
      answer: head + body,
    }[moment];
    const isRude = random.chance(0.5);
    return new Promise((resolve) => {
      const socket = connect({ host: this.#url.hostname, port: Number(this.#url.port) });
      const go = (): void => {
        if (isRude) resetSocket(socket);
        else socket.destroy();
      };
      socket.on('error', () => undefined);
      socket.on('close', () => resolve());
      if (moment === 'answer')
        socket.on('data', () => {
          if (socket.bytesRead > GREETING_BYTES_MAX) go();
        });
      socket.write(sent, 'latin1', () => {
        if (moment !== 'answer') setTimeout(go, delayMs);
      });
    });
  }

  /** Closes the keep-alive connection. */
  rest(): void {
    this.#connection.rest();
  }

  #drawPost(path: string, wantedBytes: number): LoadRequest {
    return { path, wantedBytes, body: 'x'.repeat(1 + this.#drawBytes()) };
  }

  #drawBytes(): number {
    return this.#random.integer(0, this.#random.chance(LONG_SHARE) ? LONG_BYTES_MAX : SHORT_BYTES_MAX);
  }
}
