import { expect, test } from 'vitest';
import { docsPage } from '../../../../src/apps/shared/docs-page.ts';
import { openApi } from '../../../../src/apps/shared/openapi.ts';
import { type ProblemCode, PROBLEMS } from '../../../../src/apps/shared/problem-codes.ts';
import { PlainClient, startGateway, startInstance } from './gateway-fixture.ts';

/** Requests that a gateway must reject itself, each with the expected problem code. */
const REFUSED: readonly (readonly [ProblemCode, string])[] = [
  ['malformed-request', 'nothing\r\n\r\n'],
  ['headers-too-large', `GET /a HTTP/1.1\r\nHost: a\r\nX: ${'x'.repeat(100_000)}\r\n\r\n`],
  ['unclear-host', 'GET /a HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n'],
  ['unclear-path', 'GET /a/b%2Fc HTTP/1.1\r\nHost: a\r\n\r\n'],
  ['unknown-path', 'GET /nowhere HTTP/1.1\r\nHost: a\r\n\r\n'],
  ['wrong-method', 'TRACE /a HTTP/1.1\r\nHost: a\r\n\r\n'],
  ['expectation-failed', 'GET /a HTTP/1.1\r\nHost: a\r\nExpect: cake\r\n\r\n'],
  ['body-too-large', 'POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: 11\r\n\r\n'],
  ['no-answer', 'POST /closing HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n'],
  ['too-late', 'GET /silent HTTP/1.1\r\nHost: a\r\nX-Request-Deadline-Ms: 50\r\n\r\n'],
  ['no-instance', 'GET /gone HTTP/1.1\r\nHost: a\r\n\r\n'],
];

test('every gateway problem links to its row on the API page', async () => {
  const instance = await startInstance((_, response) => response.end('fine'));
  const closing = await startInstance(({ socket }) => socket.destroy());
  const silent = await startInstance(() => undefined);
  const services = { a: [instance], closing: [closing], silent: [silent], gone: [] };
  const { url } = await startGateway({ services, route: { bodyBytesMax: 10 } });
  const page = docsPage('API', openApi({ title: 'API', version: '1', description: '' }, []));
  for (const [code, request] of REFUSED) {
    const response = await new PlainClient(url).send(request).until('}\n');
    const body = JSON.parse(response.slice(response.indexOf('{'))) as object;
    const { status, title, advice } = PROBLEMS[code];
    expect(body).toMatchObject({ type: `/docs#${code}`, code, status, title, advice });
    expect(response).toContain(`HTTP/1.1 ${status} `);
    expect(page).toContain(`id="${code}"`);
  }
});
