import type { IncomingMessage } from 'node:http';
import { performance } from 'node:perf_hooks';
import type { DurationSample, Metric } from '../../lib/metrics/metrics-text.ts';
import { DurationTable, statusClass } from '../duration-table.ts';
import { routeOf } from '../name-route.ts';
import type { ResponseInfo } from '../requests/open-request.ts';

/** Maximum number of routes counted separately. It bounds memory if a handler uses raw paths as route names. */
const ROUTES_MAX = 1_000;

/** Counts the requests that a service handles. */
export class RequestCounts {
  readonly #service: string;
  readonly #durations = new DurationTable();
  readonly #routes = new Set<string>();
  #inFlight = 0;

  /** @param service - label for requests whose route specifies no service */
  constructor(service: string) {
    this.#service = service;
  }

  /** Counts a request as in flight until its response finishes or its connection closes. */
  begin(request: IncomingMessage, response: ResponseInfo): void {
    const startMs = performance.now();
    this.#inFlight++;
    response.once('close', () => {
      this.#inFlight--;
      const status = response.headersSent ? statusClass(response.statusCode) : 'none';
      const { service, route } = this.#labelsOf(request);
      this.#durations.note({ service, route, status }, performance.now() - startMs);
    });
  }

  /** Requests by service, route and status. */
  get samples(): readonly DurationSample[] {
    return this.#durations.samples;
  }

  get metrics(): readonly Metric[] {
    return [
      {
        // Labels: service, route, status.
        kind: 'histogram',
        name: 'kvorum_service_request_duration_seconds',
        help: 'Time from the request headers to the end of the response. Status "none": the client disconnected first.',
        samples: this.samples,
      },
      {
        kind: 'gauge',
        name: 'kvorum_service_requests_in_flight',
        help: 'Requests that are being handled.',
        samples: [{ labels: { service: this.#service }, value: this.#inFlight }],
      },
    ];
  }

  #labelsOf(request: IncomingMessage): { readonly service: string; readonly route: string } {
    const { route, service = this.#service } = routeOf(request);
    const key = `${service} ${route}`;
    if (!this.#routes.has(key)) {
      if (this.#routes.size >= ROUTES_MAX) return { service: this.#service, route: 'other' };
      this.#routes.add(key);
    }
    return { service, route };
  }
}
