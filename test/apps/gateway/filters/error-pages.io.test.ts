import { expect, test } from 'vitest';
import { prefersPage, problemPage } from '../../../../src/apps/gateway/filters/problem-page.ts';
import { startInstance } from '../proxy/gateway-fixture.ts';
import { startBySettings } from './filters-fixture.ts';

const BROWSER = 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8';
const HTML = 'text/html; charset=utf-8';

test('only clients that prefer HTML get an error page', () => {
  const pages = [BROWSER, 'text/html', 'text/html, */*', 'TEXT/HTML;q=0.9, application/json;q=0.5'];
  const others = [
    undefined,
    '',
    '*/*',
    'text/*',
    'application/json, text/html',
    'text/html, application/json',
    'text/html;q=0.5, application/json;charset=utf-8',
    'application/json, text/html;q=0.9',
    'application/json; version=2; q=0.9, text/html;q=0.1',
    'application/problem+json, text/html;q=0.1, */*;q=0.1',
    'text/html;q=0, */*',
    'text/html;q=0',
    'text/html-x',
  ];
  expect(pages.filter((accept) => !prefersPage(accept))).toEqual([]);
  expect(others.filter(prefersPage)).toEqual([]);
});

test('the time to read an Accept header is linear in its length', () => {
  // In quadratic time, this would take longer than the test's timeout.
  expect(prefersPage(`text/html,x${' '.repeat(1_000_000)}x`)).toBe(true);
});

test('an error page escapes text that came from the caller', () => {
  const problem = { status: 404, title: 'Nothing', detail: `<b>"$&" {{title}}'`, requestId: 'r1' };
  const shown = '&#60;b&#62;&#34;$&#38;&#34; {{title}}&#39;';
  expect(problemPage(problem)).toContain(`<p>${shown}</p>`);
  const pages = { '404': '<i title="{{detail}}">{{ requestId }}</i>', '4xx': '<a>{{status}}</a>' };
  expect(problemPage(problem, pages)).toBe(`<i title="${shown}">r1</i>`);
  expect(problemPage({ ...problem, status: 403 }, pages)).toBe('<a>403</a>');
  expect(problemPage({ ...problem, status: 500 }, pages)).toContain('<h1>Nothing</h1>');
});

test('browsers get the configured error pages, and other clients get JSON', async () => {
  const instance = await startInstance((_, response) => response.end('fine'));
  const broken = await startInstance(({ socket }) => socket.destroy());
  const url = await startBySettings({
    errorPages: { '404': '<p>lost', '5xx': '<p>sorry' },
    routes: [
      { path: '/closed/*', to: 'a', maintenance: true, errorPages: { '503': '<p>closed' } },
      { path: '/broken', to: 'broken' },
      { path: '/open', to: 'a' },
    ],
    services: { a: { urls: [instance] }, broken: { urls: [broken] } },
  });
  const ask = async (path: string, accept: string): Promise<readonly unknown[]> => {
    const response = await fetch(`${url}${path}`, { headers: { accept } });
    const text = await response.text();
    return [
      response.status,
      response.headers.get('content-type'),
      text.startsWith('{') ? JSON.parse(text) : text,
    ];
  };
  expect(await ask('/nowhere', BROWSER)).toEqual([404, HTML, '<p>lost']);
  expect(await ask('/broken', BROWSER)).toEqual([502, HTML, '<p>sorry']);
  expect(await ask('/closed/1', BROWSER)).toEqual([503, HTML, '<p>closed']);
  expect(await ask('/open', BROWSER)).toEqual([200, null, 'fine']);
  expect(await ask('/closed/1', '*/*')).toEqual([
    503,
    'application/problem+json',
    expect.objectContaining({ code: 'maintenance', retryable: true }),
  ]);
});

test("error pages replace a service's errors only for browsers, and only if the route enables it", async () => {
  const instance = await startInstance(({ url = '' }, response) => {
    const headers = { 'content-type': 'application/json', etag: '"1"', 'www-authenticate': 'Basic' };
    response.writeHead(Number(url.slice(-3)), headers).end('{"stack":"trace"}'.repeat(10_000));
  });
  const url = await startBySettings({
    errorPages: { '401': '<p>login', '500': '<p>sorry' },
    routes: [
      { path: '/a/*', to: 'a', interceptErrors: true, errorPages: { '5xx': '<p>{{status}} {{title}}' } },
      { path: '/b/*', to: 'a' },
    ],
    services: { a: { urls: [instance] } },
  });
  const ask = async (path: string, accept: string): Promise<readonly unknown[]> => {
    const { status, headers, body } = await fetch(`${url}${path}`, { headers: { accept } });
    const text = await new Response(body).text();
    return [status, headers.get('etag'), headers.get('www-authenticate'), text.slice(0, 40)];
  };
  const own = '{"stack":"trace"}{"stack":"trace"}{"stac';
  expect(await ask('/a/500', BROWSER)).toEqual([500, null, 'Basic', '<p>500 Internal Server Error']);
  expect(await ask('/a/401', BROWSER)).toEqual([401, null, 'Basic', '<p>login']);
  expect(await ask('/a/404', BROWSER)).toEqual([404, '"1"', 'Basic', own]);
  expect(await ask('/a/200', BROWSER)).toEqual([200, '"1"', 'Basic', own]);
  expect(await ask('/a/500', '*/*')).toEqual([500, '"1"', 'Basic', own]);
  expect(await ask('/b/500', BROWSER)).toEqual([500, '"1"', 'Basic', own]);
});
