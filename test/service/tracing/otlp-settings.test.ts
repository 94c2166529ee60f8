import { expect, test } from 'vitest';
import { otlpSettings } from '../../../src/service/tracing/otlp-settings.ts';
import { beginTrace, samplerOf } from '../../../src/service/tracing/trace-context.ts';

const ENDPOINT = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://127.0.0.1:4318' };

test.each([
  [{}, undefined],
  [{ OTEL_EXPORTER_OTLP_ENDPOINT: '' }, undefined],
  [ENDPOINT, 'http://127.0.0.1:4318/v1/traces'],
  [{ OTEL_EXPORTER_OTLP_ENDPOINT: 'http://a/base/' }, 'http://a/base/v1/traces'],
  [{ ...ENDPOINT, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'http://b:4318' }, 'http://b:4318/'],
  [{ ...ENDPOINT, OTEL_SDK_DISABLED: 'True' }, undefined],
  [{ ...ENDPOINT, OTEL_TRACES_EXPORTER: 'none' }, undefined],
])('%o sends spans to %s', (variables, url) => {
  expect(otlpSettings(variables, (problem) => expect.fail(problem))?.url).toBe(url);
});

test('invalid variables are reported by name, and do not stop a service', () => {
  const errors: string[] = [];
  const read = (variables: object): unknown =>
    otlpSettings({ ...ENDPOINT, ...variables }, (problem) => errors.push(problem));
  expect(read({ OTEL_EXPORTER_OTLP_ENDPOINT: 'collector:4318' })).toBeUndefined();
  expect(read({ OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc' })).toBeUndefined();
  expect(read({ OTEL_TRACES_SAMPLER: 'xray' })).toBeDefined();
  expect(read({ OTEL_TRACES_SAMPLER: 'traceidratio', OTEL_TRACES_SAMPLER_ARG: '7' })).toBeDefined();
  expect(read({ OTEL_BSP_SCHEDULE_DELAY: '5s' })).toMatchObject({ delayMs: 5_000 });
  expect(errors.length).toBe(5);
});

test('the service name and the resource attributes are read from their variables', () => {
  const attributes = 'service.name=a,deployment.environment.name=test%20one,broken';
  expect(otlpSettings({ ...ENDPOINT, OTEL_RESOURCE_ATTRIBUTES: attributes }, () => undefined)).toMatchObject({
    service: 'a',
    attributes: { 'deployment.environment.name': 'test one' },
  });
  const both = { ...ENDPOINT, OTEL_SERVICE_NAME: 'b', OTEL_RESOURCE_ATTRIBUTES: attributes };
  expect(otlpSettings(both, () => undefined)?.service).toBe('b');
});

test("a password in the collector's URL becomes a header", () => {
  const endpoint = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://ann:50%25@127.0.0.1:4318' };
  expect(otlpSettings(endpoint, () => undefined)).toMatchObject({
    url: 'http://127.0.0.1:4318/v1/traces',
    headers: { authorization: `Basic ${btoa('ann:50%')}` },
  });
});

test('all processes sample the same fraction of traces, unless the caller has already decided', () => {
  const half = samplerOf('parentbased_traceidratio', 0.5);
  const ids = Array.from({ length: 1_000 }, () => beginTrace(undefined, () => true).traceId);
  const sent = ids.filter((id) => half?.(id, undefined));
  expect(sent.length).toBeGreaterThan(350);
  expect(sent.length).toBeLessThan(650);
  expect(ids.every((id) => half?.(id, { isSampled: true }))).toBe(true);
  expect(samplerOf('constructor', 1)).toBeUndefined();
});

test('a malformed traceparent starts a new trace', () => {
  for (const given of [
    '',
    'x',
    `00-${'0'.repeat(32)}-b7ad6b7169203331-01`,
    `ff-${'a'.repeat(32)}-b7ad6b7169203331-01`,
    `00-${'a'.repeat(32)}-b7ad6b7169203331-01-more`,
  ])
    expect(beginTrace(given, () => true).parentId).toBeUndefined();
});
