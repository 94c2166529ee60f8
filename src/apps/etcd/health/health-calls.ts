import { once } from 'node:events';
import { StoreError } from '../../../lib/base/errors.ts';
import { type CallContext, type EtcdCall, stream, unary } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import type { Draft, Message } from '../messages/messages.ts';
import { checkLinearizableRead } from './member-checks.ts';

type ServingStatus = Message<'HealthCheckResponse'>['status'];

/** The gRPC health checking protocol. As in etcd, the only service is the empty name, which stands for the member. */
export const HEALTH_CALLS: readonly EtcdCall[] = [
  unary({
    name: 'grpc.health.v1.Health/Check',
    path: '',
    request: 'HealthCheckRequest',
    response: 'HealthCheckResponse',
    handle: check,
  }),
  stream({
    name: 'grpc.health.v1.Health/Watch',
    path: '',
    request: 'HealthCheckRequest',
    response: 'HealthCheckResponse',
    handle: async (requests, send, context) => {
      for await (const { service } of requests) return watch(service, send, context);
    },
  }),
];

async function check(
  { service }: Message<'HealthCheckRequest'>,
  { node, timeoutMs }: CallContext,
): Promise<Draft<'HealthCheckResponse'>> {
  if (service !== '') throw new EtcdError('not-found', 'unknown service', { prefix: '' });
  try {
    await checkLinearizableRead(node, timeoutMs);
    return { status: 'SERVING' };
  } catch (error) {
    if (!(error instanceof EtcdError || error instanceof StoreError)) throw error;
    return { status: 'NOT_SERVING' };
  }
}

/** Sends the current status, and then every change, until the caller cancels the call. */
async function watch(
  service: string,
  send: (response: Draft<'HealthCheckResponse'>) => Promise<void>,
  { node, signal }: CallContext,
): Promise<void> {
  let sent: ServingStatus | undefined;
  const report = (): void => {
    const status = service === '' ? (node.isServing() ? 'SERVING' : 'NOT_SERVING') : 'SERVICE_UNKNOWN';
    if (status !== sent) void send({ status });
    sent = status;
  };
  report();
  const unsubscribe = node.onPoll(report);
  if (!signal.aborted) await once(signal, 'abort');
  unsubscribe();
}
