import { connect, type Socket } from 'node:net';

/** A request as written to the wire. Each character is one byte. */
export interface RawRequest {
  readonly head: string;
  readonly body: string;
}

/** A response as received. If the connection broke, the status line is `none`. */
export interface RawResponse {
  readonly status: string;
  /** Lines such as `Content-Type: text/plain`. */
  readonly headers: readonly string[];
  readonly body: string;
}

const HEAD_END = '\r\n\r\n';
const CONTINUE = /^HTTP\/1\.1 100 [^]*?\r\n\r\n/;
const TIMEOUT_MS = 60_000;

/** A connection that sends requests sequentially, and is reopened if the server closes it. */
export class RawConnection {
  readonly #port: number;
  #socket: Socket | undefined;
  #text = '';
  #take: (isClosed: boolean) => void = () => undefined;

  constructor(port: number) {
    this.#port = port;
  }

  /** Sends a request. With `Expect: 100-continue`, the body is sent only when the server asks for it. */
  async ask({ head, body }: RawRequest): Promise<RawResponse> {
    let isLate = /\r\nexpect: *100-continue\r\n/i.test(head);
    const isHead = head.startsWith('HEAD ');
    // Node does not respond to a malformed request if an earlier request on the connection offered HTTP/2.
    if (/^.*[^ -~\r]/.test(head)) this.close();
    const socket = (this.#socket ??= this.#open());
    this.#text = '';
    const response = await new Promise<RawResponse>((resolve) => {
      this.#take = (isClosed) => {
        if (CONTINUE.test(this.#text)) {
          this.#text = this.#text.replace(CONTINUE, '');
          if (isLate) socket.write(body, 'latin1');
          isLate = false;
        }
        const read = readResponse(this.#text, isHead, isClosed);
        if (read !== undefined) resolve(read);
        else if (isClosed) resolve({ status: 'none', headers: [], body: this.#text });
      };
      socket.write(isLate ? head : head + body, 'latin1');
    });
    this.#take = () => undefined;
    if (isLate || response.headers.some((line) => /^connection: *close$/i.test(line))) this.close();
    return response;
  }

  close(): void {
    this.#socket?.destroy();
    this.#socket = undefined;
  }

  #open(): Socket {
    const socket = connect({ host: '127.0.0.1', port: this.#port, noDelay: true });
    socket.setTimeout(TIMEOUT_MS, () => socket.destroy());
    socket.on('error', () => undefined);
    socket.on('data', (bytes) => {
      this.#text += bytes.toString('latin1');
      this.#take(false);
    });
    socket.on('close', () => {
      if (this.#socket !== socket) return;
      this.#socket = undefined;
      this.#take(true);
    });
    return socket;
  }
}

/** Parses a response; returns undefined while it is incomplete. Trailing bytes count as body, so that they are noticed. */
function readResponse(text: string, isHead: boolean, isClosed: boolean): RawResponse | undefined {
  const end = text.indexOf(HEAD_END);
  if (end < 0) return undefined;
  const [status = '', ...headers] = text.slice(0, end).split('\r\n');
  const rest = text.slice(end + HEAD_END.length);
  const length = headers.find((line) => /^content-length:/i.test(line))?.slice('content-length:'.length);
  const isChunked = headers.some((line) => /^transfer-encoding: *chunked$/i.test(line));
  if (isHead || / (?:204|304) /.test(status)) return { status, headers, body: rest };
  const isWhole = length === undefined ? isClosed : rest.length >= Number(length);
  const body = isChunked ? joinChunks(rest) : isWhole ? rest : undefined;
  return body === undefined ? undefined : { status, headers, body };
}

function joinChunks(text: string): string | undefined {
  let body = '';
  for (let at = 0; ;) {
    const start = text.indexOf('\r\n', at) + 2;
    const size = Number.parseInt(text.slice(at, start), 16);
    const end = start + size + 2;
    if (start < 2 || end > text.length) return undefined;
    if (size === 0) return body + text.slice(end);
    body += text.slice(start, start + size);
    at = end;
  }
}
