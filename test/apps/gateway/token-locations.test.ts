import type { IncomingMessage } from 'node:http';
import { expect, test } from 'vitest';
import {
  cookiesWithoutTokens,
  isFromAllowedPage,
  searchWithoutTokens,
} from '../../../src/apps/gateway/token-locations.ts';
import { parseTokenLocation, formatTokenLocation } from '../../../src/routing/parse-token-location.ts';

const LOCATIONS = [
  { kind: 'query', name: 'access_token' },
  { kind: 'cookie', name: 'session' },
] as const;

test('a token location survives a round trip through formatting and parsing', () => {
  expect(LOCATIONS.map((location) => parseTokenLocation(formatTokenLocation(location)))).toEqual(LOCATIONS);
  for (const text of ['access_token', 'header:x', 'query:', 'cookie:a b', 'cookie:a=b', 'query:a&b'])
    expect(parseTokenLocation(text)).toBe(undefined);
});

test.each([
  ['?access_token=secret', ''],
  ['?a=%7e&access_token=secret&b', '?a=%7e&b'],
  ['?access%5Ftoken=secret&a=1&access_token=other', '?a=1'],
  ['?a=1&&b=%', '?a=1&&b=%'],
  ['?xaccess_token=1&access_token2', '?xaccess_token=1&access_token2'],
  ['?', '?'],
])('tokens are removed from the query %s, and nothing else is', (search, left) => {
  expect(searchWithoutTokens(search, LOCATIONS)).toBe(left);
});

test.each([
  ['session=secret', ''],
  ['a=1; session=secret;b="2"; session=other', 'a=1; b="2"'],
  ['a=1;b=session', 'a=1;b=session'],
])('tokens are removed from the cookies %s, and nothing else is', (header, left) => {
  expect(cookiesWithoutTokens(header, LOCATIONS)).toBe(left);
});

/** Whether a cookie is accepted at api.example.com, which allows pages of shop.example. */
function isAllowed(headers: IncomingMessage['headers'], method = 'GET'): boolean {
  const request = { method, headers: { host: 'api.example.com', ...headers } } as IncomingMessage;
  return isFromAllowedPage(request, ['https://shop.example', 'https://*.shop.example', '*']);
}

test('a token cookie is accepted only from pages that the route allows', () => {
  const good: readonly (readonly [IncomingMessage['headers'], string?])[] = [
    [{ origin: 'https://shop.example', 'sec-fetch-site': 'cross-site' }, 'POST'],
    [{ origin: 'https://www.shop.example' }],
    [{ referer: 'https://shop.example/page?a', 'sec-fetch-site': 'cross-site' }],
    [{ origin: 'https://api.example.com' }, 'DELETE'],
    [{ 'sec-fetch-site': 'same-origin' }],
    [{ 'sec-fetch-site': 'none' }],
    [{}],
  ];
  const bad: typeof good = [
    [{ origin: 'https://other.example' }],
    [{ origin: 'https://other.example', referer: 'https://shop.example/' }],
    [{ origin: 'null' }],
    [{ origin: '*' }],
    [{ origin: 'https://api.example.com:8443' }],
    [{ 'sec-fetch-site': 'cross-site' }],
    [{ origin: 'https://www.example.com', 'sec-fetch-site': 'same-site' }],
    [{ referer: 'http://other.example/' }],
    [{}, 'POST'],
  ];
  for (const [headers, method] of good)
    expect([headers, isAllowed(headers, method)]).toEqual([headers, true]);
  for (const [headers, method] of bad)
    expect([headers, isAllowed(headers, method)]).toEqual([headers, false]);
});
