import type { RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { probeStatus } from '../../cluster/probe-status.ts';
import { listen } from '../service/fixture.ts';

async function serve(handler: RequestListener): Promise<string> {
  const server = await listen(handler);
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('a probe follows redirects to another origin, but not in a circle', async () => {
  const other = await serve((_, response) => response.writeHead(204).end());
  const first = await serve(({ url }, response) =>
    response.writeHead(302, { location: url === '/' ? other : url }).end(),
  );
  const { signal } = new AbortController();
  expect([await probeStatus(first, signal), await probeStatus(`${first}/circle`, signal)]).toEqual([
    204, 302,
  ]);
});
