import { encodeFields } from '../../../src/http/http2/hpack-encoder.ts';
import { Http2Connection } from '../../../src/http/http2/http2-connection.ts';
import type {
  ResponseHead,
  ServerExchange,
  ResponseHandler,
  BodyHandler,
  Fields,
  RequestHead,
} from '../../../src/http/message.ts';
import { assert } from '../../../src/lib/base/assert.ts';
import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import {
  bytes,
  data,
  FLAG,
  FrameLines,
  frame,
  FRAME,
  GREETING,
  headers,
  ORDINARY,
  uint32,
  written,
} from '../../http/http2/http2-bytes.ts';
import { OpenedStreams } from '../../http/http2/opened-streams.ts';
import { requestFor } from '../../http/http2/paired-connections.ts';
import type { Target } from './fuzz.ts';
import { damage } from './mutate.ts';

const CASES_OF_TEXT = [
  '',
  'a',
  '/',
  'GET',
  '5',
  '\r\n',
  '\0',
  ' ',
  ':path',
  'content-length',
  'x'.repeat(300),
];
const LINE = /^[A-Za-z!#$%&'*+\-.^_`|~0-9]+ (?:\/[!-\u00FF]*|\*)$/;

/**
 * Generates a frame that a careless or hostile sender might send.
 *
 * @param ordinary - fields of a normal header block
 */
function anyFrame(random: SeededRandom, ordinary: Fields): string {
  const stream = random.pick([0, 1, 1, 3, 3, 5, 7, 2, 9]);
  const isEnd = random.chance(0.4);
  switch (random.integer(0, 9)) {
    case 0:
    case 1:
      return headers(stream, ordinary, { isEnd });
    case 2: {
      const fields = [...ordinary];
      fields[random.integer(0, fields.length - 1)] = random.pick(CASES_OF_TEXT);
      return headers(stream, [...fields, random.pick(CASES_OF_TEXT), random.pick(CASES_OF_TEXT)], { isEnd });
    }
    case 3:
    case 4:
      return data(stream, 'x'.repeat(random.pick([0, 1, 5, 16_384])), { isEnd });
    case 5:
      return frame(FRAME.window, 0, stream, uint32(random.pick([0, 1, 65_535, 2 ** 31 - 1])));
    case 6:
      return frame(FRAME.reset, 0, stream, uint32(random.integer(0, 13)));
    case 7:
      return frame(FRAME.settings, 0, 0, `\0\u0004${uint32(random.pick([0, 1, 65_535, 2 ** 31 - 1]))}`);
    case 8: {
      const code = encodeFields(ordinary);
      const at = random.integer(0, code.length);
      const rest = frame(FRAME.continuation, FLAG.headEnd, stream, code.slice(at));
      return frame(FRAME.headers, isEnd ? FLAG.end : 0, stream, code.slice(0, at)) + rest;
    }
    default:
      return frame(random.integer(0, 12), random.integer(0, 255), stream, 'x'.repeat(random.integer(0, 9)));
  }
}

/** Checks that no callback follows the end of a message, and that no header field contains another field. */
class CheckedResponseHandler implements ResponseHandler {
  heads = 0;
  #isRead = false;
  #isFinished = false;

  onHints({ status }: ResponseHead): void {
    assert(status < 200 && this.heads === 0 && !this.#isFinished, 'hints come before the answer');
  }

  onHead({ status, fields, isEnd }: ResponseHead): void {
    assert(status >= 200 && this.heads === 0 && !this.#isFinished, 'an answer has one head');
    assert(!/[\r\n\0]/.test(fields.join('')), 'no field ends another one');
    this.heads += 1;
    this.#isRead = isEnd;
  }

  onBody(_: Uint8Array, isEnd: boolean): void {
    assert(
      this.heads === 1 && !this.#isRead && !this.#isFinished,
      'a body stands between its head and its end',
    );
    this.#isRead = isEnd;
  }

  onTrailers(): void {
    this.onBody(new Uint8Array(0), true);
  }

  onWritable(): void {}

  onReset(): void {
    assert(!this.#isFinished, 'an exchange ends once');
    this.#isFinished = true;
  }
}

/** Responds in random order, and checks that no callback follows the end of an exchange. */
class Service {
  requests = 0;
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  take(head: RequestHead, exchange: ServerExchange): BodyHandler {
    this.requests += 1;
    assert(LINE.test(`${head.method} ${head.path}`), 'a request can be written in HTTP/1');
    assert(!/[\r\n\0]/.test([head.authority, ...head.fields].join('')), 'no field ends another one');
    let isRead = head.isEnd;
    let isFinished = false;
    this.#act(exchange);
    return {
      onBody: (chunk, isEnd) => {
        assert(!isRead && !isFinished, 'no body follows the end');
        isRead = isEnd;
        if (this.#random.chance(0.5)) exchange.consume(chunk.length);
        this.#act(exchange);
      },
      onTrailers: () => {
        assert(!isRead && !isFinished, 'no trailers follow the end');
        isRead = true;
        this.#act(exchange);
      },
      onWritable: () => this.#act(exchange),
      onReset: () => {
        assert(!isFinished, 'an exchange ends once');
        isFinished = true;
      },
    };
  }

  #act(exchange: ServerExchange): void {
    const isEnd = this.#random.chance(0.3);
    switch (this.#random.integer(0, 5)) {
      case 0:
        return exchange.head(200, ['x', 'y'], isEnd);
      case 1:
        return void exchange.body(Buffer.alloc(this.#random.pick([0, 10, 70_000])), isEnd);
      case 2:
        return void exchange.trailers(['x', 'y']);
      case 3:
        return exchange.reset('cancelled');
      default:
    }
  }
}

/** Frames from a service in random order, some corrupted, as responses to five requests. */
const RESPONSES: Target = {
  name: 'HTTP/2, answers',
  attack: (random) => {
    using streams = new OpenedStreams();
    const connection = new Http2Connection({ role: 'client' });
    const lines = new FrameLines({ isServer: true });
    const handlers = Array.from({ length: 5 }, () => new CheckedResponseHandler());
    connection.read(bytes(frame(FRAME.settings, 0, 0, '')));
    for (const handler of handlers) {
      const method = random.pick(['GET', 'HEAD', 'POST']);
      const exchange = connection.sendRequest(
        requestFor('/', { method, isEnd: random.chance(0.5) }),
        handler,
      );
      if (random.chance(0.5)) exchange.body(Buffer.alloc(random.pick([0, 10, 70_000])), random.chance(0.5));
      if (random.chance(0.1)) exchange.reset('cancelled');
      streams.check();
    }
    for (let n = random.integer(1, 12); n > 0; n--) {
      const sent = bytes(anyFrame(random, [':status', random.pick(['200', '200', '103', '304', '101'])]));
      connection.read(random.chance(0.1) ? damage(sent, random) : sent);
      streams.check();
    }
    connection.closed();
    streams.check();
    lines.read(written(connection.output));
    return handlers.some(({ heads }) => heads > 0) ? 'taken' : 'refused';
  },
};

/**
 * Frames from a client in random order, some corrupted. The output must be valid frames, and no request may smuggle another.
 */
const REQUESTS: Target = {
  name: 'HTTP/2, requests',
  attack: (random) => {
    using streams = new OpenedStreams();
    const service = new Service(random);
    const connection = new Http2Connection({
      role: 'server',
      scheme: 'http',
      onRequest: (head, exchange) => service.take(head, exchange),
    });
    const lines = new FrameLines();
    connection.read(bytes(GREETING));
    for (let n = random.integer(1, 12); n > 0; n--) {
      const sent = bytes(anyFrame(random, ORDINARY));
      connection.read(random.chance(0.1) ? damage(sent, random) : sent);
      streams.check();
      if (random.chance(0.5)) lines.read(written(connection.output));
      if (random.chance(0.1)) connection.drained();
      if (random.chance(0.1)) connection.secondPassed();
      streams.check();
    }
    connection.closed();
    streams.check();
    lines.read(written(connection.output));
    return service.requests > 0 && !connection.isFull ? 'taken' : 'refused';
  },
};

/** Fuzz targets for both sides of an HTTP/2 connection. */
export const HTTP2_TARGETS: readonly Target[] = [REQUESTS, RESPONSES];
