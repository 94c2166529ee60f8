import { expect, test } from 'vitest';
import { findSettingsErrors } from '../../../../src/routing/checking/check-settings.ts';
import { PlainClient, startInstance } from '../proxy/gateway-fixture.ts';
import { startBySettings } from './filters-fixture.ts';

function faultOf(requestHeaders: object): unknown {
  return findSettingsErrors({ routes: [{ to: 'a', requestHeaders }] }).map(({ detail }) => detail);
}

test('header rules add, replace and remove headers, first for the service and then for its route', async () => {
  let requestHeaders: readonly string[] = [];
  const instance = await startInstance(({ rawHeaders }, response) => {
    requestHeaders = rawHeaders;
    response.writeHead(200, ['Server', 'old', 'X-Powered-By', 'PHP', 'Link', '<a>', 'X-Frame-Options', 'no']);
    response.end('fine');
  });
  const url = await startBySettings({
    routes: [
      {
        path: '/a',
        to: 'a',
        requestHeaders: { set: { 'X-Beta': 'route' }, remove: 'x-secret' },
        responseHeaders: { set: { 'x-frame-options': 'DENY' }, add: { Link: '<b>' } },
      },
      { path: '/b', to: 'a', use: 'named' },
    ],
    policies: { named: { responseHeaders: { set: { 'Content-Disposition': 'inline; filename=é' } } } },
    services: {
      a: {
        urls: [instance],
        requestHeaders: { set: { 'X-Beta': 'service', Authorization: 'Basic YQ==' } },
        responseHeaders: { remove: ['server', 'x-powered-by'] },
      },
    },
  });
  const ask = async (path: string): Promise<string> => {
    const sent = 'x-beta: me\r\nX_Secret: 1\r\nx-secret: 2\r\nauthorization: Bearer mine\r\nx-other: 3';
    const head = `GET ${path} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n${sent}\r\n\r\n`;
    return new PlainClient(url).send(head).untilClosed();
  };
  const valuesOf = (name: string): readonly string[] =>
    requestHeaders.filter((_, at) => at % 2 === 1 && requestHeaders[at - 1]?.toLowerCase() === name);
  const first = await ask('/a');
  expect(['x-beta', 'authorization', 'x-other', 'x-secret', 'x_secret'].map(valuesOf)).toEqual([
    ['route'],
    ['Basic YQ=='],
    ['3'],
    [],
    [],
  ]);
  expect(first.match(/^(?:server|x-powered-by|link|x-frame-options): .*$/gim)).toEqual([
    'x-frame-options: DENY',
    'Link: <b>',
    'Link: <a>',
  ]);
  const second = await ask('/b');
  expect(valuesOf('x-beta')).toEqual(['service']);
  expect(valuesOf('x-secret')).toEqual(['2']);
  // The client reads bytes as Latin-1.
  expect(second).toContain('Content-Disposition: inline; filename=Ã©\r\n');
});

test('the configuration cannot change headers on which the connection depends', () => {
  const isOwn = expect.stringContaining('is set by the gateway itself');
  for (const name of ['Host', 'content-length', 'Transfer_Encoding', 'X-Forwarded-For', 'x-kvorum-caller']) {
    expect(faultOf({ set: { [name]: 'x' } })).toEqual([isOwn]);
    expect(faultOf({ remove: [name] })).toEqual([isOwn]);
  }
  expect(faultOf({ set: { 'x-a': 'b\r\nx-c: d' } })).toEqual(['must be a string without line breaks']);
  expect(faultOf({ add: { 'a b': 'c' } })).toEqual(['must be the name of a header, such as `x-beta`']);
  expect(faultOf({ 'x-a': 'b' })).toEqual(['there is no such field; valid fields are set, add, remove']);
  expect(faultOf({ add: { 'x-forwarded-port': '443' }, set: {}, remove: [] })).toEqual([]);
});
