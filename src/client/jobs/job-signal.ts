import { STEP_BYTES_MAX, STEPS_MAX } from '../../core/machine/features/queue/queue-limits.ts';
import { QUEUE_REQUESTS } from '../../core/machine/features/queue/queue-requests.ts';
import type { QueueResult } from '../../core/machine/features/queue/queue-types.ts';
import type { SendSignal } from '../../core/machine/features/queue/step-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { toBinary, toValue } from '../bytes.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { builtInMachineClient, expectKind } from '../machine-client.ts';
import type { CallOptions } from '../options.ts';
import { serialize } from './job-shape.ts';

/** Returns the command that sends a signal to a job. Its data is `true` by default, to tell it from a timeout. */
export function signalCommand(job: string, id: number, name: string, data: unknown = true): SendSignal {
  const value = toValue(serialize(`the signal ${JSON.stringify(name)}`, data));
  return { kind: 'signal', queue: toBinary(job), id, name, value };
}

export async function sendSignal(
  channel: ClusterChannel,
  command: SendSignal,
  options: CallOptions,
): Promise<boolean> {
  return isAccepted((await builtInMachineClient(channel, QUEUE_REQUESTS).command(command, options)).result);
}

/** Reads the result of a signal. */
export function isAccepted(result: unknown): boolean {
  const reply = expectKind(result as QueueResult, 'signalled', 'refused');
  if (reply.kind === 'refused') throw stepsFullError();
  return reply.isAccepted;
}

export function stepsFullError(): StoreError {
  const message = `a job holds at most ${STEPS_MAX} steps and signals, with ${STEP_BYTES_MAX} bytes in total`;
  return new StoreError('BAD_REQUEST', message, {
    advice: 'Store large values under keys, and let a long workflow send a job that continues it.',
  });
}
