import { randomUUID } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import type { ServiceInstance } from '../../core/machine/features/registry/registry-types.ts';
import { DEADLINE_FIELDS } from '../../http/forwarding/call-deadline.ts';
import { ForwardedCall } from '../../http/forwarding/forwarded-call.ts';
import type { CallFailure, CallUpstream } from '../../http/forwarding/forwarder.ts';
import { CALLER_LEFT, type ServerCall } from '../../http/forwarding/server-call.ts';
import { GRPC_TIMEOUT_MS } from '../../http/grpc.ts';
import { rpcRefusal } from '../../http/rpc.ts';
import { TARGET_FIELD } from '../../http/target-field.ts';
import { formatHostPort } from '../../lib/text/format-host-port.ts';
import { statusClass } from '../duration-table.ts';
import { REQUEST_ID } from '../request-context.ts';

/** Maximum number of request bytes buffered for a retry. gRPC allows messages of 4 MiB. */
const REPLAY_BYTES_MAX = 5 * 1_024 * 1_024;
/** Headers that the forwarding core sets for each attempt. */
const REPLACED_FIELDS: ReadonlySet<string> = new Set([...DEADLINE_FIELDS, TARGET_FIELD]);

type FailureCode = 'NO_INSTANCE' | 'TOO_BUSY' | 'UNREACHABLE' | 'TIMEOUT';

const CODES: Readonly<Record<CallFailure['kind'], FailureCode>> = {
  'no-instance': 'NO_INSTANCE',
  'too-busy': 'TOO_BUSY',
  'too-many-streams': 'TOO_BUSY',
  'headers-too-large': 'TOO_BUSY',
  'body-too-large': 'TOO_BUSY',
  'no-response': 'UNREACHABLE',
  timeout: 'TIMEOUT',
  deadline: 'TIMEOUT',
};

/** A service that this process calls. */
export interface CallRoute extends CallUpstream<ServiceInstance> {
  readonly name: string;
  /** Default timeout in ms for requests that specify none. Does not apply to gRPC calls. */
  readonly timeoutMs: number;
  /** Returns what to wait for while the instances are not known yet. */
  starting(): Promise<void> | undefined;
  /** Returns whether the instances have been read from the registry. */
  hasList(): boolean;
  /** Called when a call is over, with the time until its response began. */
  onResult(result: string, durationMs: number): void;
}

/** Forwards a call from a client in this process to an instance. Returns the call. */
export function proxyCall(call: ServerCall, route: CallRoute): ServerCall {
  const fields = call.head.fields.filter((_, at, all) => !REPLACED_FIELDS.has(all[at - (at % 2)] ?? ''));
  if (call.header(REQUEST_ID) === undefined) fields.push(REQUEST_ID, randomUUID());
  let respondedMs: number | undefined;
  let code: FailureCode | undefined;
  call.onClose(() => {
    const result = code ?? (call.status === CALLER_LEFT ? 'ABORTED' : statusClass(call.status));
    route.onResult(result, (respondedMs ?? performance.now()) - call.startMs);
  });
  const { timeoutMs } = route;
  const forwarded = new ForwardedCall<ServiceInstance>(call, {
    upstream: route,
    rules: {
      timeoutMs,
      grpcTimeoutMs: GRPC_TIMEOUT_MS,
      bodyBytesMax: Infinity,
      replayBytesMax: REPLAY_BYTES_MAX,
    },
    requestFor: ({ address, port }) => ({
      authority: formatHostPort(address, port),
      path: call.url,
      fields: [...fields],
    }),
    onResponse: ({ status, fields: theirs, length, isEnd }) => {
      respondedMs = performance.now();
      call.sendHead(
        status,
        length === undefined ? theirs : [...theirs, 'content-length', String(length)],
        isEnd,
      );
      return call;
    },
    onFailure: (failure) => {
      const { kind, status, isUnknown = false } = failure;
      code = CODES[kind];
      if (call.hasHead) return;
      const detail = describeFailure(failure, route);
      const type = call.header('content-type') ?? '';
      const response = rpcRefusal(call.rpc ?? 'connect', type, { status, detail, isUnknown });
      call.respond(response.status, response.fields, response.body);
    },
  });
  const starting = route.starting();
  if (starting === undefined) forwarded.start();
  else void starting.then(() => forwarded.start());
  return call;
}

function describeFailure({ kind, reason }: CallFailure, route: CallRoute): string {
  if (kind === 'headers-too-large') return reason;
  if (kind === 'too-many-streams')
    return `the service ${route.name} has too many open streams; raise \`maxStreams\` of connection()`;
  const message = failureMessage(CODES[kind], route.name, { hasList: route.hasList() });
  return kind === 'no-response' ? `${message}: ${reason}` : message;
}

/** Says why a call to a service got no response. */
export function failureMessage(
  code: FailureCode,
  service: string,
  { hasList = true }: { readonly hasList?: boolean } = {},
): string {
  switch (code) {
    case 'NO_INSTANCE':
      if (!hasList)
        return `the registry could not be read, so no instance of the service ${service} is known`;
      return `no instance of the service ${service} is registered and passing`;
    case 'TOO_BUSY':
      return `too many calls to the service ${service} are already waiting`;
    case 'UNREACHABLE':
      return `no instance of the service ${service} responded`;
    case 'TIMEOUT':
      return `the service ${service} did not respond in time`;
  }
}
