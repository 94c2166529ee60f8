/** Span export configuration, read from the standard OpenTelemetry SDK environment variables. */
import { unescaped } from '../../lib/text/unescaped.ts';
import { extractUrlCredentials } from '../extract-url-credentials.ts';
import { type Sampler, samplerOf } from './trace-context.ts';

export interface OtlpSettings {
  /** URL of the collector that receives the spans. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Service name for the spans, overriding the registered name. */
  readonly service: string | undefined;
  /** Resource attributes, shared by all spans of the process. */
  readonly attributes: Readonly<Record<string, string>>;
  readonly sampler: Sampler;
  /** Time in ms between two batches. */
  readonly delayMs: number;
  /** Timeout in ms for exporting a batch. */
  readonly timeoutMs: number;
}

type Variables = Readonly<Record<string, string | undefined>>;

const DELAY_MS = 5_000;
const TIMEOUT_MS = 10_000;

/**
 * Reads the configuration. Returns undefined if no collector is configured or tracing is disabled.
 *
 * @param onError - receives a message for each variable that is invalid and therefore ignored
 */
export function otlpSettings(
  variables: Variables,
  onError: (message: string) => void,
): OtlpSettings | undefined {
  const of = (name: string): string | undefined => variables[name]?.trim() || undefined;
  const forTraces = (name: string): string | undefined =>
    of(`OTEL_EXPORTER_OTLP_TRACES_${name}`) ?? of(`OTEL_EXPORTER_OTLP_${name}`);
  const isOff = of('OTEL_SDK_DISABLED')?.toLowerCase() === 'true' || of('OTEL_TRACES_EXPORTER') === 'none';
  const tracesEndpoint = of('OTEL_EXPORTER_OTLP_TRACES_ENDPOINT');
  const shared = of('OTEL_EXPORTER_OTLP_ENDPOINT');
  const given = tracesEndpoint ?? shared;
  if (isOff || given === undefined) return undefined;
  if (forTraces('PROTOCOL') === 'grpc') {
    onError('spans are sent by HTTP only, so none are sent with OTEL_EXPORTER_OTLP_PROTOCOL=grpc');
    return undefined;
  }
  const address =
    /^https?:\/\//i.test(given) && URL.canParse(given) ? extractUrlCredentials(new URL(given)) : undefined;
  if (address === undefined) {
    onError(`no spans are sent: ${JSON.stringify(given)} is not a URL such as http://127.0.0.1:4318`);
    return undefined;
  }
  const { url, headers } = address;
  // `OTEL_EXPORTER_OTLP_ENDPOINT` is only a base URL, whereas `OTEL_EXPORTER_OTLP_TRACES_ENDPOINT` is the full URL.
  if (tracesEndpoint === undefined) url.pathname = `${url.pathname.replace(/\/$/, '')}/v1/traces`;
  const { 'service.name': named, ...attributes } = pairsIn(of('OTEL_RESOURCE_ATTRIBUTES'));
  const time = (name: string, value: string | undefined, usual: number): number => {
    if (value === undefined) return usual;
    if (/^\d{1,9}$/.test(value)) return Number(value);
    onError(`${name} is not a number of milliseconds, so ${usual} is used`);
    return usual;
  };
  return {
    url: url.href,
    headers: { ...headers, ...pairsIn(forTraces('HEADERS')) },
    service: of('OTEL_SERVICE_NAME') ?? named,
    attributes,
    sampler: readSampler(of('OTEL_TRACES_SAMPLER'), of('OTEL_TRACES_SAMPLER_ARG'), onError),
    delayMs: time('OTEL_BSP_SCHEDULE_DELAY', of('OTEL_BSP_SCHEDULE_DELAY'), DELAY_MS),
    timeoutMs: time('OTEL_EXPORTER_OTLP_TIMEOUT', forTraces('TIMEOUT'), TIMEOUT_MS) || TIMEOUT_MS,
  };
}

function readSampler(
  name = 'parentbased_always_on',
  argument = '1',
  onError: (message: string) => void,
): Sampler {
  const ratio = Number(argument);
  const isRatio = ratio >= 0 && ratio <= 1;
  if (!isRatio) onError('OTEL_TRACES_SAMPLER_ARG is not a number from 0 to 1, so all traces are sampled');
  const sampler = samplerOf(name, isRatio ? ratio : 1);
  if (sampler !== undefined) return sampler;
  onError(`OTEL_TRACES_SAMPLER=${name} is not supported, so parentbased_always_on is used`);
  return samplerOf('parentbased_always_on', 1) ?? (() => true);
}

/** Parses `key1=value1,key2=value2`, in which special characters are percent-encoded. */
function pairsIn(text = ''): Readonly<Record<string, string>> {
  const pairs = text.split(',').flatMap((pair) => {
    const at = pair.indexOf('=');
    const key = pair.slice(0, at).trim();
    return at < 1 || key === '' ? [] : [[key, unescaped(pair.slice(at + 1).trim())] as const];
  });
  return Object.fromEntries(pairs);
}
