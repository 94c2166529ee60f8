import type { InstanceCheck } from '../../../core/machine/features/registry/registry-types.ts';
import { readDuration } from '../../../lib/text/duration.ts';
import type { CheckNote } from '../catalog/host-note.ts';
import { ConsulError } from '../http/consul-error.ts';
import {
  listIn,
  itemText,
  type LowerFields,
  numberIn,
  objectIn,
  textIn,
  textsIn,
} from '../http/lower-fields.ts';

export type CheckStatus = InstanceCheck['status'];

/** How a health check determines whether an instance is healthy. */
export type CheckWork =
  /** The status is given in the request that registered the check. */
  | { readonly kind: 'told'; readonly output?: string; readonly definition?: object }
  /** The service reports its own status, at least once per TTL. */
  | { readonly kind: 'ttl'; readonly ttlMs: number }
  | {
      readonly kind: 'http';
      readonly url: string;
      readonly method: string;
      readonly headers: Readonly<Record<string, string | readonly string[]>>;
      readonly body: string;
      readonly followsRedirects: boolean;
      readonly tls: CheckTls;
    }
  | { readonly kind: 'tcp'; readonly target: string; readonly tls: CheckTls | undefined }
  | {
      readonly kind: 'grpc';
      readonly target: string;
      readonly service: string;
      readonly tls: CheckTls | undefined;
    }
  | { readonly kind: 'script'; readonly args: readonly string[] };

export interface CheckTls {
  readonly serverName: string | undefined;
  /** Whether certificate verification is skipped. */
  readonly takesAny: boolean;
}

/** A health check as it was registered. */
export interface CheckDefinition {
  readonly id: string;
  readonly name: string;
  readonly notes: string;
  readonly work: CheckWork;
  /** Interval between runs; 0 for a TTL check. */
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** Consecutive successes before the check passes. */
  readonly successesMin: number;
  /** Consecutive failures before the check warns. */
  readonly failuresToWarn: number;
  /** Consecutive failures before the check is critical. */
  readonly failuresToFail: number;
  /** The service is deregistered once this check has been critical for this many ms. */
  readonly deregisterAfterMs: number | undefined;
  /** Status until the first result. */
  readonly firstStatus: CheckStatus;
  /** Whether a check registered without an agent applies to the whole host. */
  readonly isOfHost?: boolean;
}

const TIMEOUT_MS = 10_000;
const SCRIPT_TIMEOUT_MS = 30_000;
/** Minimum interval in ms, which limits the load of checks. As in Consul, shorter intervals are raised to it. */
const INTERVAL_MIN_MS = 1_000;
/** Maximum length of a check's `Notes` field. Longer text is truncated. */
const NOTES_LENGTH_MAX = 1_024;
const DEREGISTER_MIN_MS = 60_000;
const STATUSES: readonly CheckStatus[] = ['passing', 'warning', 'critical'];
const UNSUPPORTED_CHECKS: Readonly<Record<string, string>> = {
  dockercontainerid: 'Docker checks are not supported: use HTTP or TCP',
  udp: 'UDP checks are not supported, since a missing response proves nothing: use HTTP or TCP',
  h2ping: 'H2PING checks are not supported: use HTTP or GRPC',
  osservice: 'OS service checks are not supported: use HTTP or TCP',
  aliasservice: 'alias checks are not supported: check the other service directly',
  aliasnode: 'alias checks are not supported: check the other host directly',
};

/**
 * Parses a check from a request.
 *
 * @param fallback - id and name to use if the check has none
 * @throws ConsulError 400
 */
export function readCheck(fields: LowerFields, fallback: string): CheckDefinition {
  for (const [field, reason] of Object.entries(UNSUPPORTED_CHECKS))
    if (fields[field]) throw new ConsulError(400, reason);
  const id = textIn(fields, 'checkid') || textIn(fields, 'id') || textIn(fields, 'name') || fallback;
  const work = readWork(fields);
  const interval = durationIn(fields, 'interval');
  if (work.kind !== 'ttl' && interval === undefined)
    throw new ConsulError(
      400,
      'Invalid check: Interval must be > 0 for Script, HTTP, H2PING, TCP or UDP checks',
    );
  const first = textIn(fields, 'status');
  if (first !== '' && !isStatus(first)) throw new ConsulError(400, `Bad check status: ${quoted(first)}`);
  const failuresToFail = countIn(fields, 'failuresbeforecritical');
  const isScript = work.kind === 'script';
  const deregisterAfterMs = durationIn(fields, 'deregistercriticalserviceafter');
  return {
    id,
    name: textIn(fields, 'name') || id,
    notes: textIn(fields, 'notes'),
    work,
    intervalMs: work.kind === 'ttl' ? 0 : Math.max(INTERVAL_MIN_MS, interval ?? 0),
    timeoutMs: durationIn(fields, 'timeout') ?? (isScript ? SCRIPT_TIMEOUT_MS : TIMEOUT_MS),
    successesMin: countIn(fields, 'successbeforepassing'),
    failuresToWarn: Math.min(countIn(fields, 'failuresbeforewarning') || failuresToFail, failuresToFail),
    failuresToFail,
    deregisterAfterMs:
      deregisterAfterMs === undefined ? undefined : Math.max(DEREGISTER_MIN_MS, deregisterAfterMs),
    firstStatus: isStatus(first) ? first : 'critical',
  };
}

export function isStatus(text: string): text is CheckStatus {
  return (STATUSES as readonly string[]).includes(text);
}

function readWork(fields: LowerFields): CheckWork {
  const tls: CheckTls = {
    serverName: textIn(fields, 'tlsservername') || undefined,
    takesAny: fields['tlsskipverify'] === true,
  };
  const http = textIn(fields, 'http');
  const tcp = textIn(fields, 'tcp');
  const grpc = textIn(fields, 'grpc');
  const script = textIn(fields, 'script');
  const args = [...textsIn(fields, 'args'), ...textsIn(fields, 'scriptargs')];
  const ttlMs = durationIn(fields, 'ttl');
  const works: readonly (CheckWork | undefined)[] = [
    ttlMs === undefined ? undefined : { kind: 'ttl', ttlMs },
    http === ''
      ? undefined
      : {
          kind: 'http',
          url: requireUrl(http),
          method: (textIn(fields, 'method') || 'GET').toUpperCase(),
          headers: headersIn(fields),
          body: textIn(fields, 'body'),
          followsRedirects: fields['disableredirects'] !== true,
          tls,
        },
    tcp === ''
      ? undefined
      : { kind: 'tcp', target: tcp, tls: fields['tcpusetls'] === true ? tls : undefined },
    grpc === ''
      ? undefined
      : { kind: 'grpc', ...grpcTarget(grpc), tls: fields['grpcusetls'] === true ? tls : undefined },
    script === '' && args.length === 0
      ? undefined
      : { kind: 'script', args: args.length > 0 ? args : ['/bin/sh', '-c', script] },
  ];
  const [work, ...others] = works.filter((each) => each !== undefined);
  if (work === undefined)
    throw new ConsulError(400, 'Invalid check: one of TTL, HTTP, TCP, GRPC or Args must be given');
  if (others.length > 0)
    throw new ConsulError(
      400,
      `Invalid check: it has ${work.kind} and ${others[0]?.kind}; register two checks`,
    );
  return work;
}

function requireUrl(text: string): string {
  if (!URL.canParse(text) || !/^https?:/i.test(text))
    throw new ConsulError(
      400,
      `Invalid check: ${quoted(text)} is not a URL that starts with http:// or https://`,
    );
  return text;
}

/** Splits `host:port/service` into the server's address and the optional gRPC service to check. */
function grpcTarget(text: string): { readonly target: string; readonly service: string } {
  const [target = '', service = ''] = text.split(/\/(.*)/s);
  return { target, service };
}

function headersIn(fields: LowerFields): Readonly<Record<string, string | readonly string[]>> {
  const headers = objectIn(fields, 'header');
  return Object.fromEntries(
    Object.entries(headers).map(([name, given]) => {
      const values = [given ?? []].flat().map(itemText);
      // A request has one `Host` header, and Node rejects a list for it.
      return [name, /^host$/i.test(name) ? (values[0] ?? '') : values];
    }),
  );
}

/** @returns ms; undefined if the field is missing or 0 */
export function durationIn(fields: LowerFields, name: string): number | undefined {
  const value = fields[name];
  if (value === undefined || value === null || value === '') return undefined;
  // A number is in nanoseconds, as Go serializes durations.
  const timeMs = typeof value === 'number' ? value / 1e6 : readDuration(stringOf(value));
  if (timeMs === undefined || !(timeMs >= 0))
    throw new ConsulError(400, `Request decode failed: time: invalid duration ${quoted(stringOf(value))}`);
  return timeMs === 0 ? undefined : timeMs;
}

/** Returns a string unchanged, and any other value as JSON. */
function stringOf(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

function countIn(fields: LowerFields, name: string): number {
  const count = numberIn(fields, name);
  if (count < 0 || !Number.isInteger(count)) throw new ConsulError(400, `${name} must be a whole number`);
  return count;
}

/** Parses a check whose status is given in the request. */
export function readStaticCheck(fields: LowerFields, fallback: string): CheckDefinition {
  const id = textIn(fields, 'checkid') || textIn(fields, 'name') || fallback;
  const status = textIn(fields, 'status') || 'passing';
  const definition = objectIn(fields, 'definition');
  if (!isStatus(status)) throw new ConsulError(400, `Bad check status: ${quoted(status)}`);
  return {
    id,
    name: textIn(fields, 'name') || id,
    notes: textIn(fields, 'notes'),
    work: {
      kind: 'told',
      output: textIn(fields, 'output'),
      ...(Object.keys(definition).length > 0 && { definition }),
    },
    intervalMs: 0,
    timeoutMs: 0,
    successesMin: 0,
    failuresToWarn: 0,
    failuresToFail: 0,
    deregisterAfterMs: undefined,
    firstStatus: status,
    isOfHost: textIn(fields, 'serviceid') === '',
  };
}

/** Returns the attributes of a check for which the registry has no field. */
export function noteOfCheck({ notes, work, isOfHost = false }: CheckDefinition): CheckNote {
  return {
    ...(work.kind === 'told' ? work.definition && { definition: work.definition } : { type: work.kind }),
    ...(notes !== '' && { notes: notes.slice(0, NOTES_LENGTH_MAX).toWellFormed() }),
    ...(isOfHost && { isOfHost }),
  };
}

/** Returns the checks in a request, from both `Check` and `Checks`. */
export function givenChecks(fields: LowerFields): readonly LowerFields[] {
  const one = objectIn(fields, 'check');
  return [...(Object.keys(one).length > 0 ? [one] : []), ...listIn(fields, 'checks')];
}

/** Parses the checks in a service definition. */
export function checksIn(
  fields: LowerFields,
  service: { readonly id: string; readonly name: string },
): readonly CheckDefinition[] {
  const given = givenChecks(fields);
  return given.map((each, at) => {
    const usual = given.length === 1 ? `service:${service.id}` : `service:${service.id}:${at + 1}`;
    // The check's name never serves as its id, because clients send TTL heartbeats to the default `service:<id>`.
    const id = textIn(each, 'checkid') || textIn(each, 'id') || usual;
    const name = textIn(each, 'name') || `Service '${service.name}' check`;
    return readCheck({ ...each, checkid: id, name }, id);
  });
}

function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 100));
}
