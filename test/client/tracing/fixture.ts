import { context, propagation, trace } from '@opentelemetry/api';
import { NodeTracerProvider, type ReadableSpan } from '@opentelemetry/sdk-trace-node';

/** A finished span, as JSON. */
export interface SeenSpan extends Pick<ReadableSpan, 'name' | 'kind' | 'attributes' | 'status' | 'events'> {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentId: string | undefined;
}

const done = (): Promise<void> => Promise.resolve();

/** Registers OpenTelemetry's SDK in this process until the result is disposed. */
export function registerSdk(onSpan: (span: SeenSpan) => void): Disposable {
  const onEnd = (span: ReadableSpan): void => {
    const { name, kind, attributes, status, events, parentSpanContext } = span;
    onSpan({
      name,
      kind,
      attributes,
      status,
      events,
      ...span.spanContext(),
      parentId: parentSpanContext?.spanId,
    });
  };
  const processor = { onStart: () => undefined, onEnd, forceFlush: done, shutdown: done };
  new NodeTracerProvider({ spanProcessors: [processor] }).register();
  return { [Symbol.dispose]: () => [trace, context, propagation].forEach((api) => api.disable()) };
}

/** Runs an action in a span of the application. */
export function inOwnSpan<Result>(name: string, action: () => Promise<Result>): Promise<Result> {
  return trace.getTracer('application').startActiveSpan(name, (span) => action().finally(() => span.end()));
}

/** Returns the names of each span's ancestors and of itself, such as `request > transact`. */
export function pathsOf(spans: readonly SeenSpan[]): readonly string[] {
  const pathOf = ({ name, traceId, parentId }: SeenSpan): string => {
    if (parentId === undefined) return name;
    const parent = spans.find((each) => each.spanId === parentId && each.traceId === traceId);
    return `${parent === undefined ? '?' : pathOf(parent)} > ${name}`;
  };
  return spans.map(pathOf);
}
