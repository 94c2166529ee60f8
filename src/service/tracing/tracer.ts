import { hasTracingSdk } from '../../client/tracing/open-telemetry.ts';
import type { Metric } from '../../lib/metrics/metrics-text.ts';
import { readRelease } from '../../lib/process/release.ts';
import type { HandledRequest } from '../handled-request.ts';
import { type OtlpSettings, otlpSettings } from './otlp-settings.ts';
import { otlpSpans } from './otlp-spans.ts';
import { SpanSender } from './span-sender.ts';
import { beginTrace, type TraceContext } from './trace-context.ts';

/** A finished request. `describe` is called lazily, when the request's batch is exported. */
interface FinishedRequest {
  readonly describe: () => HandledRequest;
  readonly context: TraceContext;
}

/** Exports the spans of requests to an OpenTelemetry collector. */
export class Tracer {
  readonly #settings: OtlpSettings;
  readonly #sender: SpanSender<FinishedRequest>;

  constructor(settings: OtlpSettings, onProblem: (message: string) => void) {
    this.#settings = settings;
    const source = { ...settings, release: readRelease() };
    const write = (ended: readonly FinishedRequest[]): string => {
      const requests = ended.map(({ describe, context }) => ({ request: describe(), context }));
      return JSON.stringify(otlpSpans(requests, source));
    };
    this.#sender = new SpanSender(settings, write, onProblem);
  }

  /** Creates a tracer if the environment configures a collector. */
  static ofEnvironment(onProblem: (message: string) => void): Tracer | undefined {
    const settings = otlpSettings(process.env, onProblem);
    return settings && new Tracer(settings, onProblem);
  }

  /**
   * Starts the span of a request. Returns undefined if the application has its own OpenTelemetry SDK, which then traces
   * the request.
   *
   * @param traceparent - header of the request
   */
  begin(traceparent: unknown): TraceContext | undefined {
    return hasTracingSdk() ? undefined : beginTrace(traceparent, this.#settings.sampler);
  }

  /** Exports the spans of a finished request. */
  end(context: TraceContext, describe: () => HandledRequest): void {
    if (context.isSampled) this.#sender.add({ describe, context });
  }

  get metric(): Metric {
    return this.#sender.metric;
  }

  close(): Promise<void> {
    return this.#sender.close();
  }
}
