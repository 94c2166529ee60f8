/**
 * Requests about which node:http, nginx and HAProxy disagree. Wherever they could parse different requests (request
 * smuggling), the parser rejects the input.
 */

import { expect, test } from 'vitest';
import { echo, RecordedConnection } from './recorded-connection.ts';

const H = 'Host: a\r\n';
const GET = `GET /x HTTP/1.1\r\n${H}`;
const POST = `POST /x HTTP/1.1\r\n${H}`;
const CHUNKED = `${POST}Transfer-Encoding: chunked\r\n\r\n`;

test.each([
  ['lines that end with LF', 'GET /x HTTP/1.1\nHost: a\n\n'],
  ['one line that ends with LF', `${GET}A: b\nC: d\r\n\r\n`],
  ['no version, and LF', 'GET /x\nHost: a\r\nContent-Length: 5\r\n\r\nhello'],
  ['no version', `GET /x\r\n${H}\r\n`],
  ['the version 0.9', `GET /x HTTP/0.9\r\n${H}\r\n`],
  ['the version 1.2', `GET /x HTTP/1.2\r\n${H}\r\n`],
  ['the version 2.0', `GET /x HTTP/2.0\r\n${H}\r\n`],
  ['a space before the colon', `${POST}Content-Length : 5\r\n\r\nhello`],
  ['two spaces in the first line', `GET  /x HTTP/1.1\r\n${H}\r\n`],
  ['a tab in the first line', `GET\t/x HTTP/1.1\r\n${H}\r\n`],
  ['a folded header', `${GET}A: b\r\n c\r\n\r\n`],
  ['a space before the first header', `GET /x HTTP/1.1\r\n A: b\r\n${H}\r\n`],
  ['CR in a value', `${GET}A: b\rc\r\n\r\n`],
  ['a zero byte in a value', `${GET}A: b\0c\r\n\r\n`],
  ['DEL in a value', `${GET}A: b\u007Fc\r\n\r\n`],
  ['an empty name', `${GET}: b\r\n\r\n`],
  ['a line without a colon', `${GET}Abc\r\n\r\n`],
  ['a letter beyond ASCII in a name', `${GET}\u00E9: b\r\n\r\n`],
  ['the same length twice', `${POST}Content-Length: 5\r\nContent-Length: 5\r\n\r\nhello`],
  ['two lengths', `${POST}Content-Length: 5\r\nContent-Length: 0\r\n\r\nhello`],
  ['a list of lengths', `${POST}Content-Length: 5, 5\r\n\r\nhello`],
  ['the length +5', `${POST}Content-Length: +5\r\n\r\nhello`],
  ['an empty length', `${POST}Content-Length:\r\n\r\nGET /y HTTP/1.1\r\n${H}\r\n`],
  ['the length 0x5', `${POST}Content-Length: 0x5\r\n\r\nhello`],
  ['a length and chunks', `${POST}Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`],
  ['chunks named twice', `${POST}Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`],
  ['the coding "chunked, identity"', `${POST}Transfer-Encoding: chunked, identity\r\n\r\n0\r\n\r\n`],
  ['the coding "gzip, chunked"', `${POST}Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n`],
  ['an unknown coding', `${POST}Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n`],
  ['chunks in HTTP/1.0', `POST /x HTTP/1.0\r\n${H}Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n`],
  ['no host', 'GET /x HTTP/1.1\r\n\r\n'],
  ['two hosts', `${GET}Host: b\r\n\r\n`],
  ['the host a/b', 'GET /x HTTP/1.1\r\nHost: a/b\r\n\r\n'],
  ['the host "a,b"', 'GET /x HTTP/1.1\r\nHost: a,b\r\n\r\n'],
  ['a user before the host', 'GET /x HTTP/1.1\r\nHost: u@a\r\n\r\n'],
  ['a user before the host in the first line', `GET http://u@b/x HTTP/1.1\r\n${H}\r\n`],
  ['the method CONNECT', `CONNECT a:80 HTTP/1.1\r\n${H}\r\n`],
  ['the method PRI, which begins HTTP/2', `PRI * HTTP/1.1\r\n${H}\r\n`],
  ['a method in small letters', `get /x HTTP/1.1\r\n${H}\r\n`],
  ['LF before the first line', `\n${GET}\r\n`],
])('a request with %s gets 400, and nothing after it is read', (_, text) => {
  const recorded = new RecordedConnection(echo).read(text).read(`${GET}\r\n`);
  expect(recorded.requests).toEqual([]);
  expect(recorded.written).toBe('HTTP/1.1 400 \r\nConnection: close\r\nContent-Length: 0\r\n\r\n');
  expect(recorded.connection).toMatchObject({ isFinished: true, isLingering: true });
});

test.each([
  ['LF after the size', '5\nhello\r\n0\r\n\r\n'],
  ['LF after the data', '5\r\nhello\n0\r\n\r\n'],
  ['a space before the size', ' 5\r\nhello\r\n0\r\n\r\n'],
  ['a space after the size', '5 \r\nhello\r\n0\r\n\r\n'],
  ['the size 0x5', '0x5\r\nhello\r\n0\r\n\r\n'],
  ['the size -5', '-5\r\nhello\r\n0\r\n\r\n'],
  ['a size above 64 bits', '10000000000000005\r\nhello\r\n0\r\n\r\n'],
  ['LF in an extension', '5;a\nb\r\nhello\r\n0\r\n\r\n'],
  ['an open quote in an extension', '5;a="\r\nhello\r\n0\r\n\r\n'],
  ['CR in an extension', '5;a\rb\r\nhello\r\n0\r\n\r\n'],
  ['more data than its size', '5\r\nhelloXX0\r\n\r\n'],
  ['a malformed trailer', '0\r\nA : b\r\n\r\n'],
  ['extensions without end', `1;${'a'.repeat(9_000)}\r\nx\r\n`.repeat(2)],
])('a chunk with %s aborts its request, which gets 400', (_, body) => {
  const { requests, statuses } = new RecordedConnection(echo).read(`${CHUNKED}${body}${GET}\r\n`);
  expect(requests.map(({ end }) => end)).toEqual(['malformed']);
  expect(statuses).toEqual([400]);
});

test.each([
  ['a header with an underscore', `${GET}a_b: c\r\n\r\n`, { fields: ['a_b', 'c'] }],
  ['the coding "ChunKed"', `${POST}Transfer-Encoding: ChunKed\r\n\r\n0\r\n\r\n`, { length: undefined }],
  ['an empty host', 'GET /x HTTP/1.1\r\nHost:\r\n\r\n', { authority: '' }],
  ['no host in HTTP/1.0', 'GET /x HTTP/1.0\r\n\r\n', { authority: '', version: '1.0' }],
  ['a host in its first line', `GET http://b/x HTTP/1.1\r\n${H}\r\n`, { authority: 'b', path: 'http://b/x' }],
  ['bytes beyond ASCII in its target', `GET /\u00E9?\u00FF HTTP/1.1\r\n${H}\r\n`, { path: '/\u00E9?\u00FF' }],
  ['# in its target', `GET /x#y HTTP/1.1\r\n${H}\r\n`, { path: '/x#y' }],
  ['a target without a slash', `GET x HTTP/1.1\r\n${H}\r\n`, { path: 'x' }],
  ['the method TRACE', `TRACE /x HTTP/1.1\r\n${H}\r\n`, { method: 'TRACE' }],
  ['an unknown method', `FOO /x HTTP/1.1\r\n${H}\r\n`, { method: 'FOO' }],
  ['an empty line before it', `\r\n\r\n${GET}\r\n`, { path: '/x' }],
  [
    'a length that Connection names',
    `${POST}Connection: content-length\r\nContent-Length: 5\r\n\r\nhello`,
    { length: 5 },
  ],
  [
    'an offer of HTTP/2',
    `${GET}Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AA\r\n\r\n`,
    { upgrade: undefined, fields: [] },
  ],
  // The handler responds to this with 417.
  ['an unknown expectation', `${GET}Expect: cake\r\n\r\n`, { fields: ['expect', 'cake'] }],
])('a request with %s is accepted unchanged', (_, text, head) => {
  const { requests, statuses } = new RecordedConnection(echo).read(text);
  expect(requests).toMatchObject([{ head, end: 'end' }]);
  expect(statuses).toEqual([200]);
});

test('chunk extensions are skipped', () => {
  const { requests } = new RecordedConnection(echo).read(
    `${CHUNKED}05;a;b=c;d="e;\\"f"\r\nhello\r\n0;a=b\r\n\r\n`,
  );
  expect(requests).toMatchObject([{ body: 'hello', end: 'end' }]);
});

test('a Content-Length trailer is dropped, and other trailers are passed on', () => {
  const { requests } = new RecordedConnection(echo).read(`${CHUNKED}0\r\nContent-Length: 5\r\nA: b\r\n\r\n`);
  expect(requests).toMatchObject([{ end: 'trailers A,b' }]);
});
