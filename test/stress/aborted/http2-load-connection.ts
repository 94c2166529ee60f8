import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import { setTimeout } from 'node:timers/promises';
import type { LoadRequest, LoadConnection } from './load-connection.ts';

/** Idle timeout in ms after which a request counts as lost. */
const TIMEOUT_MS = 60_000;

/** An HTTP/2 connection that uses Node's client. Several simulated clients share it. */
export class Http2LoadConnection implements LoadConnection {
  readonly #url: string;
  #session: ClientHttp2Session | undefined;
  #streams = 0;

  constructor(url: string) {
    this.#url = url;
  }

  async ask(request: LoadRequest): Promise<string | undefined> {
    const stream = this.#begin(request);
    let [status, bytes] = [0, 0];
    stream.on('response', (headers) => (status = headers[':status'] ?? 0));
    stream.on('data', (chunk: Buffer) => (bytes += chunk.length));
    stream.end(request.body);
    try {
      await once(stream, 'close');
    } catch (error) {
      return String(error);
    }
    const { wantedBytes } = request;
    if (status === 200 && bytes === wantedBytes) return undefined;
    return `HTTP/2 ${status}, ${bytes} bytes instead of ${wantedBytes}, ended by ${stream.rstCode}`;
  }

  async cancel(request: LoadRequest, sentBytes: number | undefined, delayMs: number): Promise<void> {
    const stream = this.#begin(request);
    stream.on('error', () => undefined);
    const closed = new Promise((resolve) => stream.once('close', resolve));
    if (sentBytes === undefined) {
      stream.end(request.body);
      await Promise.race([once(stream, 'data'), closed]);
    } else {
      // An early response that is never read would keep the stream open forever.
      stream.resume();
      stream.write(request.body?.slice(0, sentBytes) ?? '');
      await setTimeout(delayMs);
    }
    stream.close(constants.NGHTTP2_CANCEL);
    await closed;
  }

  /** Closes the connection, unless other clients still have streams on it. */
  rest(): void {
    if (this.#streams > 0) return;
    this.#session?.close();
    this.#session = undefined;
  }

  #begin({ path, body }: LoadRequest): ClientHttp2Stream {
    const session = (this.#session ??= this.#open());
    const length = body === undefined ? {} : { ':method': 'POST', 'content-length': body.length };
    const stream = session.request({ ...length, ':path': path });
    stream.setTimeout(TIMEOUT_MS, () => stream.destroy(new Error(`nothing came for ${TIMEOUT_MS} ms`)));
    this.#streams++;
    return stream.once('close', () => this.#streams--);
  }

  #open(): ClientHttp2Session {
    const session = connect(this.#url);
    session.on('error', () => undefined);
    // Node's client would keep using a session after GOAWAY.
    const discard = (): void => {
      if (this.#session === session) this.#session = undefined;
    };
    session.on('goaway', discard).on('close', discard);
    return session;
  }
}
