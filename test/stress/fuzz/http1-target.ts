import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { echo, RecordedConnection } from '../../http/http1/recorded-connection.ts';
import type { Target } from './fuzz.ts';
import { damage } from './mutate.ts';

const REQUESTS = [
  'GET /x HTTP/1.1\r\nHost: a\r\n\r\n',
  'HEAD /x HTTP/1.0\r\nHost: a\r\nConnection: keep-alive\r\n\r\n',
  'POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello',
  'POST /x HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n5;a=b\r\nhello\r\n0\r\nA: b\r\n\r\n',
];

/** Fragments that affect where a request ends, and characters that other servers mistake for them. */
const FRAGMENTS = [
  '\r\n',
  '\n',
  '\r',
  ' ',
  '\t',
  '\0',
  '\u00A0',
  ':',
  ',',
  ';',
  '"',
  '0',
  '5',
  '0\r\n\r\n',
  ' b\r\n',
  'chunked',
  'HTTP/1.0',
  'Content-Length: 5\r\n',
  'Transfer-Encoding: chunked\r\n',
  'Host: b\r\n',
  'Connection: close\r\n',
  'Expect: 100-continue\r\n',
  'Connection: upgrade\r\nUpgrade: websocket\r\n',
];

/**
 * Malformed requests on one connection. However their bytes are split into chunks, the requests and responses must be
 * the same.
 */
export const HTTP1_TARGET: Target = {
  name: 'requests in HTTP/1',
  attack: (random) => {
    const text = oddRequests(random);
    const whole = seen(text, []);
    const cuts = Array.from({ length: random.integer(1, 5) }, () => random.integer(0, text.length));
    const cut = seen(
      text,
      cuts.sort((a, b) => a - b),
    );
    if (cut !== whole) throw new Error(`${JSON.stringify(text)} cut at ${cuts.join()}: ${cut}, not ${whole}`);
    return /HTTP\/1\.1 4/.test(whole) ? 'refused' : 'taken';
  },
};

/** Returns the bytes of a few pipelined requests, with one to three mutations. */
export function oddRequests(random: SeededRandom): string {
  let text = Array.from({ length: 3 }, () => random.pick(REQUESTS)).join('');
  if (random.chance(0.2)) return Buffer.from(damage(Buffer.from(text, 'latin1'), random)).toString('latin1');
  for (let n = random.integer(1, 3); n > 0; n--) {
    const at = random.integer(0, text.length);
    const end = at + (random.chance(0.4) ? random.integer(1, 5) : 0);
    text = text.slice(0, at) + random.pick(FRAGMENTS) + text.slice(end);
  }
  return text;
}

function seen(text: string, cuts: readonly number[]): string {
  const recorded = new RecordedConnection(echo).read(text, cuts);
  const requests = recorded.requests.map(({ head, body, end }) => ({ head, body, end }));
  return JSON.stringify({ requests, written: recorded.written, isFinished: recorded.connection.isFinished });
}
