import { FLAG, FRAME, frame, FrameReader, PREFACE, uint32 } from '../../../src/http/http2/frames.ts';
import { HpackDecoder } from '../../../src/http/http2/hpack-decoder.ts';
import { encodeFields } from '../../../src/http/http2/hpack-encoder.ts';
import type { Fields } from '../../../src/http/message.ts';
import type { Output } from '../../../src/http/output.ts';

export { FLAG, FRAME, frame, uint32 };

/** The first bytes of a client's connection: the preface and its SETTINGS. */
export const GREETING: string = PREFACE + frame(FRAME.settings, 0, 0, '');

/** Fields of an ordinary request. */
export const ORDINARY: Fields = [':method', 'GET', ':scheme', 'http', ':path', '/x', ':authority', 'a'];

/** Encodes a HEADERS frame as a client would. */
export function headers(
  stream: number,
  fields: Fields,
  { isEnd = true }: { readonly isEnd?: boolean } = {},
): string {
  return frame(FRAME.headers, FLAG.headEnd | (isEnd ? FLAG.end : 0), stream, encodeFields(fields));
}

/** Encodes a DATA frame. */
export function data(
  stream: number,
  text: string,
  { isEnd = false }: { readonly isEnd?: boolean } = {},
): string {
  return frame(FRAME.data, isEnd ? FLAG.end : 0, stream, text);
}

export function bytes(text: string): Buffer {
  return Buffer.from(text, 'latin1');
}

/** Takes all pending output of a connection. */
export function written(output: Output): Buffer {
  return Buffer.concat(output.take().map((chunk) => (typeof chunk === 'string' ? bytes(chunk) : chunk)));
}

const KINDS = Object.keys(FRAME);

/** Decodes frames as a peer would. Each frame becomes a line, such as `headers 1 :status 200 end`. */
export class FrameLines {
  readonly #decoder = new HpackDecoder(1_000_000);
  readonly #frames: FrameReader;

  constructor({ isServer }: { readonly isServer: boolean } = { isServer: false }) {
    this.#frames = new FrameReader({ isServer });
  }

  read(received: Buffer): readonly string[] {
    const lines: string[] = [];
    this.#frames.add(received);
    for (let next = this.#frames.next(); next !== undefined; next = this.#frames.next()) {
      const { kind, flags, stream, content } = next;
      const isEnd = (flags & 1) !== 0 ? ' end' : '';
      lines.push(`${KINDS[kind]} ${stream} ${this.#describe(kind, content)}${isEnd}`);
    }
    return lines;
  }

  #describe(kind: number, content: Buffer): string {
    if (kind === FRAME.headers) return this.#decoder.decode(content)?.join(' ') ?? 'too long';
    if (kind === FRAME.reset || kind === FRAME.window) return String(content.readUInt32BE(0));
    if (kind === FRAME.goAway)
      return `${content.readUInt32BE(0)} ${content.readUInt32BE(4)} ${content.toString('latin1', 8)}`;
    return kind === FRAME.data ? content.toString('latin1') : content.toString('hex');
  }
}
