import { connect, type Socket } from 'node:net';
import { type LoadRequest, type LoadConnection, writeHttp1 } from './load-connection.ts';

/** A minimal keep-alive HTTP/1.1 client connection, much cheaper than Node's client. */
export class Http1LoadConnection implements LoadConnection {
  readonly #url: URL;
  #socket: Socket | undefined;
  /** The start of the response, up to the end of its headers. */
  #head = '';
  /** Remaining bytes of the body, once the headers are complete. */
  #left: number | undefined;
  #wantedBytes = 0;
  #onEnd: (problem: string | undefined) => void = () => undefined;

  constructor(url: URL) {
    this.#url = url;
  }

  async ask(request: LoadRequest): Promise<string | undefined> {
    this.#head = '';
    this.#left = undefined;
    this.#wantedBytes = request.wantedBytes;
    this.#socket ??= this.#open();
    const end = new Promise<string | undefined>((resolve) => {
      this.#onEnd = resolve;
    });
    this.#socket.write(writeHttp1(request).join(''), 'latin1');
    const problem = await end;
    // Closes the connection, since bytes after a wrong response would be read as the next response.
    if (problem !== undefined) this.rest();
    return problem;
  }

  rest(): void {
    this.#socket?.destroy();
    this.#socket = undefined;
  }

  #open(): Socket {
    const socket = connect({ host: this.#url.hostname, port: Number(this.#url.port), noDelay: true });
    socket.on('data', (bytes: Buffer) => this.#onData(bytes));
    // Events of an earlier socket do not concern the current request.
    const fail = (problem: string): void => {
      if (this.#socket === socket) this.#onEnd(problem);
    };
    socket.on('error', (error) => fail(error.message));
    socket.on('close', () => fail('the connection was closed'));
    return socket;
  }

  #onData(bytes: Buffer): void {
    if (this.#left === undefined) {
      this.#head += bytes.toString('latin1');
      const end = this.#head.indexOf('\r\n\r\n');
      if (end === -1) return;
      const head = this.#head.slice(0, end);
      const length = Number(/\r\ncontent-length: (\d+)/i.exec(head)?.[1]);
      if (!head.startsWith('HTTP/1.1 200 ') || length !== this.#wantedBytes)
        return this.#onEnd(`${head.split('\r\n', 1)[0]}, ${length} bytes instead of ${this.#wantedBytes}`);
      this.#left = length - (this.#head.length - end - '\r\n\r\n'.length);
    } else this.#left -= bytes.length;
    if (this.#left < 0) this.#onEnd('more bytes than the answer has');
    else if (this.#left === 0) this.#onEnd(undefined);
  }
}
