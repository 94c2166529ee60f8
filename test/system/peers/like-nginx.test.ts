import { expect, test } from 'vitest';
import { differences, type ProxyResult, RULES } from '../../stress/like-nginx/rules.ts';
import { runLikeNginx } from '../../stress/like-nginx/run-like-nginx.ts';
import { readPage } from '../manual/pages.ts';
import { HTTP_VERSIONS } from '../processes/gateway/http-versions.ts';

test('the gateway and nginx forward the same bytes to the same service, and return equal responses', async () => {
  const seed = Number(process.env['SEED']);
  expect(
    await runLikeNginx({ requests: 20_000, seed, versions: HTTP_VERSIONS, say: () => undefined }),
  ).toEqual([]);
});

test('the manual describes each intended difference from nginx', () => {
  const page = readPage('src/docs/gateway/http-behaviour.md').replaceAll(/\s+/g, ' ');
  for (const { says } of RULES) expect(page).toContain(says);
});

test('the comparison with nginx detects a different service, path, header, body or response', () => {
  const arrival = { service: 'a', method: 'GET', target: '/a', headers: ['A: 1', 'B: 2'], body: 'b' };
  const response = { status: 'HTTP/1.1 200 OK', headers: ['A: 1'], body: 'b' };
  const compare = (ours: Partial<ProxyResult>): number =>
    differences('GET /a HTTP/1.1', { arrival, response, ...ours }, { arrival, response }).length;
  expect(compare({})).toBe(0);
  expect(compare({ arrival: undefined })).toBeGreaterThan(0);
  const others = [{ service: 'b' }, { target: '/a/' }, { headers: ['B: 2', 'A: 1'] }, { body: '' }];
  for (const other of others) expect(compare({ arrival: { ...arrival, ...other } })).toBeGreaterThan(0);
  for (const other of [{ status: 'none' }, { headers: ['A:  1'] }, { body: '' }])
    expect(compare({ response: { ...response, ...other } })).toBeGreaterThan(0);
});
