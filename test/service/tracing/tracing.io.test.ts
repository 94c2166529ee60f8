import type { ServerResponse } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { waitUntil } from '../../../cluster/wait-until.ts';
import { SpanSender } from '../../../src/service/tracing/span-sender.ts';
import { Tracer } from '../../../src/service/tracing/tracer.ts';
import { startGateway } from '../../apps/gateway/proxy/gateway-fixture.ts';
import { setUp } from '../../client/fixture.ts';
import { startService, urlOf } from '../fixture.ts';
import { startCollector } from './collector.ts';

const TRACE = '0af7651916cd43dd8448eb211c80319c';
const CALLER = 'b7ad6b7169203331';

const IN_TIME = { timeoutMs: 60_000 } as const;

test('spans of gateways and services are linked to their parents in other processes', async () => {
  const collector = await startCollector();
  vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', `${collector.url}/`);
  vi.stubEnv('OTEL_EXPORTER_OTLP_HEADERS', 'authorization=Basic%20abc,x-tenant=acme');
  vi.stubEnv('OTEL_BSP_SCHEDULE_DELAY', '1');
  onTestFinished(() => void vi.unstubAllEnvs());
  const { client: store } = await setUp(1);
  const inner = await startService({ store, service: 'inner' }, (_, response) =>
    response.writeHead(404).end(),
  );
  const respond = async (response: ServerResponse): Promise<void> => {
    await store.kv.put('a', 'b');
    const { status } = await outer.call('inner').fetch('/7');
    response.writeHead(status === 404 ? 500 : 200).end();
  };
  const outer = await startService({ store, service: 'outer' }, (_, response) => void respond(response));
  const { url } = await startGateway(
    { services: { shop: [urlOf(outer)] } },
    { tracer: Tracer.ofEnvironment(() => undefined) },
  );
  const sampled = await fetch(`${url}/shop/1`, { headers: { traceparent: `00-${TRACE}-${CALLER}-01` } });
  expect(sampled.status).toBe(500);
  // The caller did not sample this trace, so no spans are exported for it.
  await fetch(`${url}/shop/2`, { headers: { traceparent: `00-${TRACE.replace('0', 'f')}-${CALLER}-00` } });
  const spans = await waitUntil({ what: 'all spans', ...IN_TIME }, () =>
    Promise.resolve(
      new Set(collector.spans.map(({ service }) => service)).size === 3 ? collector.spans : undefined,
    ),
  );
  const named = (service: string, kind: number, name?: string): (typeof spans)[number] | undefined =>
    spans.find((span) => span.service === service && span.kind === kind && (name ?? span.name) === span.name);
  expect(spans.every(({ traceId }) => traceId === TRACE)).toBe(true);
  expect(named('kvorum-gateway', 2)).toMatchObject({
    parentSpanId: CALLER,
    name: 'GET shop',
    status: { code: 2 },
  });
  expect(named('kvorum-gateway', 3)?.parentSpanId).toBe(named('kvorum-gateway', 2)?.spanId);
  expect(named('outer', 2)?.parentSpanId).toBe(named('kvorum-gateway', 3)?.spanId);
  expect(named('outer', 3, 'kv put')?.parentSpanId).toBe(named('outer', 2)?.spanId);
  expect(named('inner', 2)).toMatchObject({ parentSpanId: named('outer', 3, 'inner')?.spanId, name: 'GET' });
  expect(collector.batches[0]?.headers).toMatchObject({ authorization: 'Basic abc', 'x-tenant': 'acme' });
  expect(inner.isReady).toBe(true);
});

test.each([
  { what: 'answers 500', statuses: [500], dropped: 1, batches: 1 },
  // Redirects are not followed, because the headers may contain an API key.
  { what: 'redirects', statuses: [307], dropped: 1, batches: 1 },
  { what: 'is busy for a moment', statuses: [503, 200], dropped: 0, batches: 2 },
])(
  'a collector that $what causes nothing worse than dropped spans',
  async ({ statuses, dropped, batches }) => {
    const collector = await startCollector((batch) => statuses[batch]);
    const problems: string[] = [];
    const settings = { url: collector.url, headers: {}, delayMs: 1, timeoutMs: 60_000 };
    const sender = new SpanSender<object>(
      settings,
      (spans) => JSON.stringify({ spans }),
      (problem) => problems.push(problem),
    );
    sender.add({});
    await waitUntil({ what: 'an answer to the last batch', ...IN_TIME }, () =>
      Promise.resolve(collector.batches.length === batches && sender.dropped === dropped ? true : undefined),
    );
    expect(problems).toEqual([
      `the collector at ${collector.url} accepts no spans: it responded with status ${statuses[0]}`,
    ]);
    await sender.close();
  },
);

test('spans that a collector rejects in a partial success are counted as dropped', async () => {
  const refusal = { partialSuccess: { rejectedSpans: '2', errorMessage: 'too old' } };
  const collector = await startCollector(() => 200, JSON.stringify(refusal));
  const problems: string[] = [];
  const settings = { url: collector.url, headers: {}, delayMs: 1, timeoutMs: 60_000 };
  const sender = new SpanSender<number>(settings, JSON.stringify, (problem) => problems.push(problem));
  for (let n = 0; n < 5; n++) sender.add(n);
  await waitUntil({ what: 'a count', ...IN_TIME }, () => Promise.resolve(sender.dropped || undefined));
  expect(sender.dropped).toBe(2);
  expect(problems).toEqual([`the collector at ${collector.url} refused 2 of the spans: too old`]);
  await sender.close();
});

test('a hanging collector neither delays the process nor fills its memory', async () => {
  const collector = await startCollector(() => undefined);
  const settings = { url: collector.url, headers: {}, delayMs: 1, timeoutMs: 60_000 };
  const sender = new SpanSender<number>(settings, JSON.stringify, () => undefined);
  for (let n = 0; n < 10_000; n++) sender.add(n);
  expect(sender.dropped).toBeGreaterThan(7_000);
  await sender.close();
});
