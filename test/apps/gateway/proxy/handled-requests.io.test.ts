import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { FoundRequests, RequestList } from '../../../../src/service/handled-request.ts';
import { metricsUrlOf, startGateway, startInstance } from './gateway-fixture.ts';

const TRACE = '0af7651916cd43dd8448eb211c80319c';

async function read<Answer>(url: string, headers: Record<string, string> = {}): Promise<Answer> {
  const response = await fetch(url, { headers });
  return response.ok ? ((await response.json()) as Answer) : (undefined as Answer);
}

test('a gateway lists failed requests with each of their attempts', async () => {
  const spans: unknown[] = [];
  const broken = await startInstance((request, response) => {
    spans.push(request.headers['x-kvorum-span']);
    response.writeHead(503).end();
  });
  const well = await startInstance((_, response) => response.end());
  const { url } = await startGateway({ services: { a: [broken], b: [broken, well], c: [well] } });
  const failed = await fetch(`${url}/a/7?secret=1`, { headers: { 'x-kvorum-span': 'made-up' } });
  expect(failed.status).toBe(503);
  const id = failed.headers.get('x-request-id') ?? '';
  const traced = { traceparent: `00-${TRACE}-b7ad6b7169203331-01` };
  for (let n = 0; n < 4; n++) expect((await fetch(`${url}/b`, { headers: traced })).status).toBe(200);
  expect((await fetch(`${url}/c`)).status).toBe(200);

  const { requests } = await read<RequestList>(`${await metricsUrlOf(url)}/_kvorum/requests`);
  expect(requests).toEqual([
    {
      id,
      service: 'kvorum-gateway',
      instance: '',
      startMs: expect.closeTo(Date.now(), -5),
      tookMs: expect.any(Number),
      method: 'GET',
      path: '/a/7',
      route: 'a',
      status: 503,
      state: 'failed',
      to: 'a',
    },
  ]);
  const [found] = (await read<FoundRequests>(`${await metricsUrlOf(url)}/_kvorum/requests/${id}`)).requests;
  expect(found?.parts.at(-1)).toMatchObject({ kind: 'call', name: 'a', outcome: '503', span: spans.at(0) });
  const ofTrace = (await read<FoundRequests>(`${await metricsUrlOf(url)}/_kvorum/requests/${TRACE}`))
    .requests;
  expect(ofTrace.length).toBe(4);
  expect(ofTrace.flatMap(({ parts }) => parts.map(({ outcome }) => outcome))).toContain('503');
  expect((await read<FoundRequests>(`${await metricsUrlOf(url)}/_kvorum/requests/unknown`)).requests).toEqual(
    [],
  );
  // A proxied request may be external, so it does not get the list. A route may use this path instead.
  expect(
    await read(`${await metricsUrlOf(url)}/_kvorum/requests`, { 'x-forwarded-for': '10.0.0.1' }),
  ).toBeUndefined();
});

test('the gateway truncates a long path in its list of requests', async () => {
  const { url } = await startGateway({ services: {} });
  const response = await fetch(`${url}/${'a'.repeat(20_000)}`);
  const id = response.headers.get('x-request-id') ?? '';
  const [found] = (await read<FoundRequests>(`${await metricsUrlOf(url)}/_kvorum/requests/${id}`)).requests;
  expect(found?.path.length).toBe(501);
  expect(found?.state).toBe('refused');
});

test('a slow guard check is listed as a separate part of the request', async () => {
  const { url } = await startGateway(
    { services: { a: [await startInstance((_, response) => response.end())] } },
    { guard: { admit: () => sleep(20, { kind: 'admitted', headers: {} }) } },
  );
  const response = await fetch(`${url}/a`);
  const id = response.headers.get('x-request-id') ?? '';
  const [found] = (await read<FoundRequests>(`${await metricsUrlOf(url)}/_kvorum/requests/${id}`)).requests;
  expect(found?.parts[0]).toMatchObject({ kind: 'wait', name: 'check of the caller', startMs: 0 });
});
