import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { get } from 'node:http';
import { context, propagation } from '@opentelemetry/api';
import { expect, onTestFinished, test } from 'vitest';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { contextHeaders } from '../../../src/service/request-context.ts';
import { startGateway } from '../../apps/gateway/proxy/gateway-fixture.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { startService, urlOf } from '../../service/fixture.ts';
import { until } from '../../support/until.ts';
import { clientOf } from '../fixture.ts';
import { inOwnSpan, registerSdk, type SeenSpan } from './fixture.ts';

const TRACE = 'ab'.repeat(16);

/** Appends the active context to a request, as OpenTelemetry's instrumentation of `fetch` does. */
function instrument(message: unknown): void {
  const { request } = message as { request: { addHeader(name: string, value: string): void } };
  propagation.inject(context.active(), request, { set: (to, name, value) => to.addHeader(name, value) });
}

test.each([false, true])(
  'a request is one trace through gateway, services and a job; fetch is instrumented: %s',
  async (isInstrumented) => {
    const spans: SeenSpan[] = [];
    using _sdk = registerSdk((span) => spans.push(span));
    if (isInstrumented) subscribe('undici:request:create', instrument);
    onTestFinished(() => void unsubscribe('undici:request:create', instrument));
    await using cluster = await InProcessCluster.start(1);
    const store = clientOf([cluster.address(1)]);
    const job = store.job(defineJob('reserve'));
    const received: unknown[] = [];
    await using stock = await startService({ service: 'stock', store }, ({ headers, url }, response) => {
      received.push([headers['traceparent'], headers['tracestate']]);
      response.writeHead(url === '/' ? 200 : 404).end();
    });
    const call = async (path: string) => {
      await (await stock.call('stock').fetch(path)).text();
    };
    await using orders = await inOwnSpan('startup', () =>
      startService({ service: 'orders', store }, (_, response) => {
        void call('/')
          .then(() => job.send({}))
          .then(() => response.end());
      }),
    );
    await using _worker = job.work(() => call('/missing'), { signals: false });
    const { url } = await startGateway({ services: { orders: [urlOf(orders)] } });
    const headers = { traceparent: `00-${TRACE}-${'cd'.repeat(8)}-01`, tracestate: 'a=1' };
    await new Promise((resolve) =>
      get(`${url}/orders/1`, { headers, agent: false }, (response) => resolve(response.resume())),
    );
    await until('the job', () => spans.some(({ name }) => name === 'process reserve'));
    const calls = spans.filter(({ name }) => name === 'GET stock');
    expect(received).toEqual(
      calls.map(({ spanId }, at) => [`00-${TRACE}-${spanId}-01`, at === 0 ? 'a=1' : undefined]),
    );
    expect(
      calls.map(({ status, events, attributes }) => [
        attributes['http.response.status_code'],
        status,
        events,
      ]),
    ).toEqual([
      [200, { code: 0 }, []],
      [404, { code: 2 }, []],
    ]);
  },
);

test('contextHeaders names the active span', async () => {
  const spans: SeenSpan[] = [];
  using _ = registerSdk((span) => spans.push(span));
  const { traceparent } = await inOwnSpan('own', () => Promise.resolve(contextHeaders()));
  expect(traceparent).toBe(`00-${spans[0]?.traceId}-${spans[0]?.spanId}-01`);
});

test('a listener that a request adds passes on neither its ID nor its trace', async () => {
  await using cluster = await InProcessCluster.start(1);
  const store = clientOf([cluster.address(1)]);
  await using mirror = store.mirror('news/', { decode: (entry) => entry.text() });
  const seen: unknown[] = [];
  await using news = await startService({ service: 'news', store }, (_, response) => {
    mirror.onChange(() => seen.push(contextHeaders()));
    seen.push(contextHeaders());
    response.end();
  });
  const headers = { traceparent: `00-${TRACE}-${'cd'.repeat(8)}-01`, 'x-request-id': 'first' };
  await new Promise((resolve) =>
    get(urlOf(news), { headers, agent: false }, (response) => resolve(response.resume())),
  );
  await store.kv.put('news/1', 'text');
  await until('the listener', () => seen.length === 2);
  expect(seen).toEqual([headers, { 'x-request-id': expect.not.stringMatching('first') }]);
});
