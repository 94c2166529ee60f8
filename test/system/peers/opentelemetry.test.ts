import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Tracer } from '../../../src/service/tracing/tracer.ts';
import { startGateway, startInstance } from '../../apps/gateway/proxy/gateway-fixture.ts';
import { startCollector } from '../../service/tracing/collector.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

/** Parses a batch as the published protobuf message, which allows no other fields. Prints the number of spans. */
const READ = `
import base64, json, sys
from google.protobuf import json_format
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

def plain(value):
    # In this protocol, ids are hexadecimal. The reader of protobuf expects them in base 64.
    if isinstance(value, list): return [plain(each) for each in value]
    if not isinstance(value, dict): return value
    return {key: base64.b64encode(bytes.fromhex(each)).decode() if key in ('traceId', 'spanId', 'parentSpanId')
            else plain(each) for key, each in value.items()}

batch = json_format.ParseDict(plain(json.load(sys.stdin)), ExportTraceServiceRequest())
spans = [span for resource in batch.resource_spans for scope in resource.scope_spans for span in scope.spans]
for span in spans:
    assert len(span.trace_id) == 16 and len(span.span_id) == 8 and len(span.parent_span_id) in (0, 8), span
    assert span.name and 0 < span.start_time_unix_nano <= span.end_time_unix_nano, span
print(len(spans))
`;

/** Installs OpenTelemetry's published protobuf messages for Python. Returns the path of that Python. */
async function installMessages(): Promise<string> {
  const directory = temporaryDirectory();
  const args = [
    'create',
    '--yes',
    '--quiet',
    '--prefix',
    directory,
    '--channel',
    'conda-forge',
    'opentelemetry-proto',
  ];
  await promisify(execFile)('micromamba', args, { timeout: 240_000 });
  return join(directory, 'bin/python');
}

test('spans have the format that OpenTelemetry specifies', async () => {
  const program = await installMessages();
  const collector = await startCollector();
  vi.stubEnv('OTEL_EXPORTER_OTLP_TRACES_ENDPOINT', collector.url);
  vi.stubEnv('OTEL_BSP_SCHEDULE_DELAY', '1');
  onTestFinished(() => void vi.unstubAllEnvs());
  const broken = await startInstance((_, response) => response.writeHead(503).end());
  const tracer = Tracer.ofEnvironment((problem) => expect.fail(problem));
  const { url } = await startGateway({ services: { a: [broken, broken] } }, { tracer });
  await (await fetch(`${url}/a/1`)).text();
  const batch = await until('the first batch', () => Promise.resolve(collector.batches[0]));
  const python = spawn(program, ['-c', READ], { stdio: ['pipe', 'pipe', 'inherit'] });
  python.stdin.end(JSON.stringify(batch.body));
  expect(Number(await text(python.stdout))).toBe(collector.spans.length);
  expect(collector.spans.length).toBeGreaterThan(1);
});
