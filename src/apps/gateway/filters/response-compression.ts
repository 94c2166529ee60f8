import type { Transform } from 'node:stream';
import * as zlib from 'node:zlib';
import type { BodySink, ServerCall } from '../../../http/forwarding/server-call.ts';
import type { Fields } from '../../../http/message.ts';
import { type Coding, codingFor, compressHead } from './compressed-head.ts';

const { constants } = zlib;
/** Compression window of 2 ** 17 bytes (128 KiB), so that each compressor needs less than 1 MiB. */
const WINDOW_BITS = 17;

/** Maximum size of a whole body that is compressed synchronously, which is cheaper than a stream. */
const SHORT_BYTES = 16 * 1_024;

const GZIP = { level: 1 };
// Quality 4, because Brotli takes 40 times as long with its default quality.
const BROTLI = {
  params: { [constants.BROTLI_PARAM_QUALITY]: 4, [constants.BROTLI_PARAM_LGWIN]: WINDOW_BITS },
};
const ZSTANDARD = { params: { [constants.ZSTD_c_windowLog]: WINDOW_BITS } };

/** The content codings, cheapest first. */
const CODINGS: readonly Coding[] = ['zstd', 'gzip', 'br'];

interface HeadToSend {
  readonly status: number;
  readonly reason: string;
  readonly fields: string[];
  readonly isEnd: boolean;
}

/** Limits how many responses are compressed concurrently. Further responses are sent uncompressed. */
export class CompressionBudget {
  readonly #max: number;
  #inUse = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** Acquires a slot until the response closes. Returns false if none is free. */
  take(call: Pick<ServerCall, 'onClose'>): boolean {
    if (this.#inUse >= this.#max) return false;
    this.#inUse++;
    call.onClose(() => this.#inUse--);
    return true;
  }
}

/** Sends a response, compressed if the request and the response headers allow it. */
export class CompressedResponse implements BodySink {
  onDrain: (() => void) | undefined;
  readonly #call: ServerCall;
  readonly #budget: CompressionBudget;
  /** Held back until the rest of the same read shows whether the body is empty. */
  #head: HeadToSend | undefined;
  #coding: Coding | undefined;
  #compressor: Transform | undefined;
  #trailers: Fields | undefined;

  constructor(call: ServerCall, head: HeadToSend, budget: CompressionBudget) {
    this.#call = call;
    this.#head = head;
    this.#budget = budget;
    call.onDrain = () => (this.#compressor === undefined ? this.onDrain?.() : void this.#compressor.resume());
    if (head.isEnd) this.#sendHead(call.method !== 'HEAD' && head.status !== 304);
    else process.nextTick(() => this.#sendHead(false));
  }

  sendBody(bytes: Uint8Array, isEnd: boolean): boolean {
    this.#sendHead(isEnd && bytes.length === 0);
    const coding = this.#coding;
    if (coding === undefined) return this.#call.sendBody(bytes, isEnd);
    if (isEnd && this.#compressor === undefined && bytes.length <= SHORT_BYTES)
      return this.#call.sendBody(compressShort(coding, bytes), true);
    const compressor = this.#open(coding);
    const isTaken = bytes.length === 0 || compressor.write(Buffer.from(bytes));
    if (isEnd) compressor.end();
    return isTaken;
  }

  sendTrailers(fields: Fields): void {
    this.#sendHead(true);
    this.#trailers = fields;
    if (this.#coding === undefined) this.#call.sendTrailers(fields);
    else this.#open(this.#coding).end();
  }

  #sendHead(isEmpty: boolean): void {
    const call = this.#call;
    if (this.#head === undefined) return;
    const { status, reason, fields, isEnd } = this.#head;
    this.#head = undefined;
    const isAllowed = !isEmpty && !/\bno-transform\b/i.test(call.headers['cache-control'] ?? '');
    const acceptedCoding = isAllowed ? codingFor(call.headers['accept-encoding'], CODINGS) : undefined;
    const wanted = compressHead(status, fields, acceptedCoding, call.headers['if-none-match']);
    const isPossible = wanted.coding === undefined || this.#budget.take(call);
    const { headers, coding } = isPossible ? wanted : compressHead(status, fields, undefined);
    this.#coding = coding;
    call.sendHead(status, headers, isEnd, reason);
  }

  /** Returns the compressor, which follows the client's backpressure and closes with the call. */
  #open(coding: Coding): Transform {
    if (this.#compressor !== undefined) return this.#compressor;
    const call = this.#call;
    const compressor = openCompressor(coding);
    this.#compressor = compressor;
    compressor.on('error', () => call.abort(500));
    compressor.on('drain', () => this.onDrain?.());
    compressor.on('data', (chunk: Buffer) => call.sendBody(chunk, false) || compressor.pause());
    compressor.on('end', () => {
      if (this.#trailers === undefined) call.sendBody(Buffer.alloc(0), true);
      else call.sendTrailers(this.#trailers);
    });
    call.onClose(() => compressor.destroy());
    return compressor;
  }
}

function compressShort(coding: Coding, bytes: Uint8Array): Buffer {
  if (coding === 'br') return zlib.brotliCompressSync(bytes, BROTLI);
  if (coding === 'zstd') return zlib.zstdCompressSync(bytes, ZSTANDARD);
  return zlib.gzipSync(bytes, GZIP);
}

/** Opens a compression stream that flushes each chunk, because the next one may come much later. */
function openCompressor(coding: Coding): Transform {
  if (coding === 'br')
    return zlib.createBrotliCompress({ ...BROTLI, flush: constants.BROTLI_OPERATION_FLUSH });
  if (coding === 'zstd') return zlib.createZstdCompress({ ...ZSTANDARD, flush: constants.ZSTD_e_flush });
  return zlib.createGzip({ ...GZIP, flush: constants.Z_SYNC_FLUSH });
}
