import { expect, test } from 'vitest';
import { PlainClient, startGateway, startPlainServer, startFixedResponder } from './gateway-fixture.ts';

const GET = 'GET /a HTTP/1.1\r\nHost: a\r\n\r\n';

/** Returns what the client receives of a response, up to a given part. */
async function passOn(rawResponse: string, until: string | RegExp): Promise<string> {
  const gateway = await startGateway({ services: { a: [await startFixedResponder(rawResponse)] } });
  return new PlainClient(gateway.url).send(GET).until(until);
}

// Two names in UTF-8, of which one is representable in Latin-1, and one name in Latin-1.
test.each(['\u00C4\u008D', '\u00C3\u00A9', '\u00E9'])(
  'a file name in a header keeps its bytes: %j',
  async (name) => {
    const line = `Content-Disposition: attachment; filename="${name}.pdf"\r\n`;
    const head = `HTTP/1.1 200 OK\r\nContent-Length: 4\r\n${line}\r\n`;
    expect(await passOn(`${head}page`, /page|\}\n/)).toContain(line);
  },
);

test('response headers that arrive before the body keep their bytes', async () => {
  const line = 'X-Name: \u00C4\u008D\r\n';
  const head = `HTTP/1.1 200 OK\r\n${line}Content-Length: 4\r\n\r\n`;
  expect(await passOn(head, '\r\n\r\n')).toContain(line);
});

// In UTF-8, these letters end with a byte that is a space or a line break in Latin-1.
test.each(['\u00C3\u00A0', '\u00C5\u0085', '\u00E0\u00A0'])(
  'a header keeps a last byte that looks like a space: %j',
  async (letter) => {
    const line = `Location: /caf${letter}\r\n`;
    const response = await passOn(`HTTP/1.1 302 Found\r\n${line}Content-Length: 0\r\n\r\n`, '\r\n\r\n');
    expect(response).toContain(line);
  },
);

test('spaces before the colon of a header are removed', async () => {
  const head = 'HTTP/1.1 200 OK\r\nX-Name \t:  a b \t\r\nContent-Length : 4\r\n\r\npage';
  expect(await passOn(head, /page|\}\n/)).toMatch(
    /^HTTP\/1\.1 200 OK\r\nX-Name: a b\r\nContent-Length: 4\r\n/,
  );
});

test.each(['Content-Length: 4\u00A0', 'Transfer-Encoding: chunked\u00A0'])(
  'an ambiguous body length is rejected: %j',
  async (line) => {
    expect(await passOn(`HTTP/1.1 200 OK\r\n${line}\r\n\r\npage`, /page|\}\n/)).toMatch(/^HTTP\/1\.1 502 /);
  },
);

test('early hints reach the client with all their links', async () => {
  const links = '</a.css>; rel=preload; as=style, </b.png>; rel=preload; imagesizes="(width < 9px) 1px"';
  const hints = `HTTP/1.1 103 Early Hints\r\nLink: ${links}\r\n\r\n`;
  const response = await passOn(`${hints}HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\npage`, 'page');
  expect(response).toContain(`${hints}HTTP/1.1 200 OK\r\n`);
});

test.each(['Content-Length: 4\r\nContent-Length: 4', 'Content-Length: 4, 4'])(
  'equal repeated lengths count as one: %j',
  async (lines) => {
    const response = await passOn(`HTTP/1.1 200 OK\r\n${lines}\r\n\r\npage`, /page|\}\n/);
    expect(response).toMatch(/^HTTP\/1\.1 200 OK\r\nContent-Length: 4\r\n(?!Content-Length)[^]*page$/);
  },
);

test('the lines of response headers may end with a bare LF', async () => {
  const response = await passOn('HTTP/1.1 200 OK\nX-One: 1\nContent-Length: 6\n\n\r\n\r\nab', /ab$|\}\n/);
  expect(response).toMatch(/^HTTP\/1\.1 200 OK\r\nX-One: 1\r\nContent-Length: 6\r\n[^]*\r\n\r\n\r\n\r\nab$/);
});

test('a Content-Length of several zeros means an empty body', async () => {
  const gateway = await startGateway({
    services: { a: [await startFixedResponder('HTTP/1.1 200 OK\r\nContent-Length: 000\r\n\r\n')] },
    route: { timeoutMs: 5_000 },
  });
  const client = new PlainClient(gateway.url).send(GET.repeat(2));
  expect(await client.until(/ 200 OK[^]* 200 OK/)).toMatch(/ 200 OK[^]* 200 OK/);
});

test('a chunked HTTP/1.0 response is read, and its connection is not reused', async () => {
  let connections = 0;
  const head = 'HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n';
  const url = await startPlainServer((socket) => {
    connections++;
    socket.on('data', () => socket.write(`${head}0000000000000004\r\npage\r\n0\r\n\r\n`));
  });
  const gateway = await startGateway({ services: { a: [url] } });
  for (let round = 0; round < 2; round++) expect(await (await fetch(`${gateway.url}/a`)).text()).toBe('page');
  expect(connections).toBe(2);
});

test.each(['Transfer-Encoding: chunked', 'Content-Length: 5'])(
  'a body after a 204 does not corrupt the next response: %s',
  async (line) => {
    const head = `HTTP/1.1 204 No Content\r\n${line}\r\n\r\n`;
    const url = await startPlainServer((socket) => {
      socket.once('data', () => {
        socket.write(head);
        socket.on('data', () => socket.write(`0\r\n\r\n${head}`));
      });
    });
    const gateway = await startGateway({ services: { a: [url] } });
    for (let round = 0; round < 3; round++)
      expect((await fetch(`${gateway.url}/a`, { method: 'POST' })).status).toBe(204);
  },
);
