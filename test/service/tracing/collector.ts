import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

export interface Attribute {
  readonly key: string;
  readonly value: { readonly stringValue?: string; readonly intValue?: string };
}

/** A span in the JSON encoding of opentelemetry-proto. */
export interface Span {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly name: string;
  readonly kind: number;
  readonly startTimeUnixNano: string;
  readonly endTimeUnixNano: string;
  readonly attributes: readonly Attribute[];
  readonly status?: { readonly code: number; readonly message?: string };
}

export interface ExportRequest {
  readonly resourceSpans: readonly {
    readonly resource: { readonly attributes: readonly Attribute[] };
    readonly scopeSpans: readonly { readonly scope: object; readonly spans: readonly Span[] }[];
  }[];
}

export interface Collector {
  readonly url: string;
  readonly batches: readonly { readonly headers: IncomingHttpHeaders; readonly body: ExportRequest }[];
  /** All spans received, each with the name of its service. */
  readonly spans: readonly (Span & { readonly service: string })[];
}

/**
 * Starts a fake collector that receives spans.
 *
 * @param statusOf - returns the response status for a batch, by its number from 0. Undefined means no response.
 * @param responseBody - body of all responses
 */
export async function startCollector(
  statusOf: (batch: number) => number | undefined = () => 200,
  responseBody = '{}',
): Promise<Collector> {
  const batches: { headers: IncomingHttpHeaders; body: ExportRequest }[] = [];
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      const status = statusOf(batches.length);
      batches.push({ headers: request.headers, body: body as ExportRequest });
      if (status === undefined) return;
      response
        .writeHead(status, { 'content-type': 'application/json', location: '/elsewhere' })
        .end(responseBody);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.close();
    server.closeAllConnections();
  });
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    batches,
    get spans() {
      return batches.flatMap(({ body }) =>
        body.resourceSpans.flatMap(({ resource, scopeSpans }) => {
          const service =
            resource.attributes.find(({ key }) => key === 'service.name')?.value.stringValue ?? '';
          return scopeSpans.flatMap(({ spans }) => spans.map((span) => ({ ...span, service })));
        }),
      );
    },
  };
}
