import { EventEmitter, once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { createInterface } from 'node:readline';
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { PlainClient, startGateway, startInstance } from './gateway-fixture.ts';

interface Line {
  readonly status: number;
  readonly tries: number;
  readonly chosenMs: number;
  readonly answerMs: number;
  readonly bodyMs: number;
  readonly totalMs: number;
}

/** How a request is cut short: the client closes or resets the connection, or the instance aborts its response. */
type End = 'client closes' | 'client resets' | 'instance breaks off';

/**
 * Sends a request whose response never completes. Its first attempt fails if `isRetried` is set. Returns the log line
 * and the metrics.
 */
async function failedRequest(path: string, end: End, isRetried: boolean): Promise<[Line, string]> {
  let arrivals = isRetried ? 0 : 1;
  const service = new EventEmitter<{ answering: [ServerResponse] }>();
  const responding = once(service, 'answering') as Promise<[ServerResponse]>;
  const instance = (): Promise<string> =>
    startInstance((request, response) => {
      if (arrivals++ === 0) return void request.socket.destroy();
      if (path === '/a/half') response.writeHead(200, { 'content-length': 100 }).write('half');
      service.emit('answering', response);
    });
  const log = new PassThrough();
  const gateway = await startGateway({ services: { a: [await instance(), await instance()] } }, { log });
  const client = new PlainClient(gateway.url).send(`GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`);
  const [serviceResponse] = await responding;
  if (path === '/a/half') await client.until('half');
  if (end === 'client closes') client.socket.destroy();
  else if (end === 'client resets') client.socket.resetAndDestroy();
  else serviceResponse.destroy();
  const [line] = (await once(createInterface(log), 'line')) as [string];
  return [JSON.parse(line) as Line, await (await fetch(`${gateway.metricsUrl}/metrics`)).text()];
}

test.each([true, false])(
  'a request whose client disconnects is logged with 499 (after a retry: %s)',
  async (isRetried) => {
    for (const path of ['/a/none', '/a/half'])
      for (const end of ['client closes', 'client resets'] as const) {
        const [line, metrics] = await failedRequest(path, end, isRetried);
        expect([path, end, line]).toMatchObject([path, end, { status: 499, tries: isRetried ? 2 : 1 }]);
        expect(metrics).toContain('_count{route="a",service="a",status="4xx"} 1\n');
      }
  },
);

test.each([true, false])('a truncated response is logged with 502 (after a retry: %s)', async (isRetried) => {
  const [line, metrics] = await failedRequest('/a/half', 'instance breaks off', isRetried);
  expect(line).toMatchObject({ status: 502, tries: isRetried ? 2 : 1 });
  expect(metrics).toContain('_count{route="a",service="a",status="5xx"} 1\n');
});

test('the logged phases of a request add up to its total time, even without a response', async () => {
  const [line] = await failedRequest('/a/none', 'client closes', false);
  const { chosenMs, answerMs, bodyMs, totalMs } = line;
  expect(answerMs).toBeGreaterThan(0);
  expect(chosenMs + answerMs + bodyMs).toBeCloseTo(totalMs, 1);
});
