import { expect, test } from 'vitest';
import { pathWithSlashes, readTarget } from '../../../src/routing/request-target.ts';

test.each([
  ['/', '/'],
  ['/a/b', '/a/b'],
  ['/a/', '/a/'],
  ['//a///b', '/a/b'],
  ['/a/./b/../c', '/a/c'],
  ['/a/..', '/'],
  ['/../../a', '/a'],
  ['/a/%2e%2E/b', '/b'],
  ['/%61%7Eb%2d', '/a~b-'],
  ['/a%c3%a4', '/a%C3%A4'],
  ['/\u00C3\u00A4', '/%C3%A4'],
  ['/.well-known/x', '/.well-known/x'],
  ['/a...b/...', '/a...b/...'],
  ['http://example.com', '/'],
  ['HTTP://example.com/a/../b?c', '/b'],
])('%s is normalized to %s', (url, path) => {
  const target = readTarget(url);
  expect(target).toMatchObject({ kind: 'good', path, hasEncodedSlash: false });
  expect(readTarget(path)).toMatchObject({ path });
});

test.each([
  '/a%',
  '/a%2',
  '/a%zz',
  '/a%00',
  '/a#b',
  'a',
  '*',
  '',
  '/a/..%2fb',
  '/a/..%5cb',
  String.raw`/..\a`,
  '/..;/a',
  '/.;x/a',
])('%s is rejected', (url) => {
  expect(readTarget(url)).toMatchObject({ kind: 'bad' });
});

test('a path with an escaped slash is flagged, because few routes allow it', () => {
  expect(readTarget('/a%2fb')).toMatchObject({ path: '/a%2Fb', hasEncodedSlash: true });
  expect(readTarget(String.raw`/a\b`)).toMatchObject({ path: '/a%5Cb', hasEncodedSlash: true });
});

test('the query is forwarded as the client sent it', () => {
  expect(readTarget('/a?b=../%2f&c=\u00E4')).toMatchObject({ search: '?b=../%2f&c=\u00E4' });
});

test.each([
  ['/a/b', '/a/b'],
  ['/a/./b', '/a/b'],
  ['/a//b///', '/a//b///'],
  ['/s/http://x', '/s/http://x'],
  ['/a//../b', undefined],
  ['/a//./b', undefined],
])('%s keeps its slashes as %s', (url, path) => {
  const target = readTarget(url);
  expect(target.kind === 'good' && pathWithSlashes(target, '')).toBe(path);
});

test('a path that keeps its slashes loses only the part that the route strips', () => {
  const target = readTarget('//a//b//c');
  expect(target.kind === 'good' && pathWithSlashes(target, '/a/b')).toBe('//c');
});
