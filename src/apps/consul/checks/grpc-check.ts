import { once } from 'node:events';
import { connect } from 'node:http2';
import { HEALTH_PATH, encodeHealthRequest, SERVING, decodeHealthStatus } from '../../../http/grpc-health.ts';
import type { CheckWork } from './check-definition.ts';
import { outcome, type Outcome } from './outcome.ts';
import type { ReachableTargets } from './reachable-targets.ts';
import { openSocket } from './socket-check.ts';

const STATUSES = ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'];

type GrpcWork = Extract<CheckWork, { readonly kind: 'grpc' }>;

/** Runs a gRPC health check against a service. */
export async function checkGrpc(
  { target, service, tls }: GrpcWork,
  targets: ReachableTargets,
  signal: AbortSignal,
): Promise<Outcome> {
  const socket = await openSocket(target, tls, targets, signal, 'h2');
  const session = connect(`${tls === undefined ? 'http' : 'https'}://${target}`, {
    createConnection: () => socket,
  });
  const failure = once(session, 'error').then(([error]) => Promise.reject(error as Error));
  failure.catch(() => undefined);
  try {
    const found = await Promise.race([requestHealth(session, service, signal), failure]);
    const status = found.code === '0' ? (STATUSES[found.serving] ?? 'UNKNOWN') : found.message;
    const isServing = found.code === '0' && found.serving === SERVING;
    return outcome(isServing ? 'passing' : 'critical', `gRPC check ${target}: ${status}`);
  } finally {
    session.destroy();
    socket.destroy();
  }
}

interface GrpcHealthResponse {
  readonly code: string;
  readonly message: string;
  readonly serving: number;
}

async function requestHealth(
  session: ReturnType<typeof connect>,
  service: string,
  signal: AbortSignal,
): Promise<GrpcHealthResponse> {
  const stream = session.request(
    {
      ':method': 'POST',
      ':path': HEALTH_PATH,
      'content-type': 'application/grpc',
      te: 'trailers',
    },
    { signal },
  );
  let head: Readonly<Record<string, unknown>> = {};
  stream.on('response', (headers) => (head = { ...head, ...headers }));
  stream.on('trailers', (headers) => (head = { ...head, ...headers }));
  stream.end(encodeHealthRequest(service));
  const chunks: Uint8Array[] = [];
  for await (const chunk of stream) chunks.push(chunk as Uint8Array);
  const message = decodeURIComponent(textOf(head['grpc-message']) || `HTTP ${textOf(head[':status'])}`);
  return { code: textOf(head['grpc-status']), message, serving: decodeHealthStatus(Buffer.concat(chunks)) };
}

function textOf(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}
