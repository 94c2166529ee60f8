import {
  RUN_BYTES_MAX,
  RUN_CALLS_MAX,
  STEP_BYTES_MAX,
  STEP_NAME_LENGTH_MAX,
  STEPS_MAX,
} from '../../core/machine/features/queue/queue-limits.ts';
import { QUEUE_REQUESTS } from '../../core/machine/features/queue/queue-requests.ts';
import type { QueueResult } from '../../core/machine/features/queue/queue-types.ts';
import type { CancelRun } from '../../core/machine/features/queue/run-types.ts';
import type { SendSignal } from '../../core/machine/features/queue/step-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { requireArgument } from '../../lib/base/require-argument.ts';
import { toBinary, toValue } from '../bytes.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { builtInMachineClient, expectKind } from '../machine-client.ts';
import type { CallOptions } from '../options.ts';
import { toNote } from '../queue/queue-message.ts';
import { addressOf, type JobId } from '../queue/run-record.ts';
import { refuseIfChanged } from '../stored-values.ts';
import { serialize } from './job-shape.ts';

/** Returns the command that sends a signal without a schema. Its data is `true` by default, to tell it from a timeout. */
export function signalCommand(job: string, id: JobId, name: string, data: unknown = true): SendSignal {
  requireArgument(name, 'a string', 'the name of a signal', "workflow.signal(id, 'paid')");
  const value = toValue(serialize(`the signal ${JSON.stringify(name)}`, data, refuseIfChanged));
  return { kind: 'signal', ...addressOf(toBinary(job), id), name, value };
}

/** Returns the command that cancels a job. */
export function cancelCommand(job: string, id: JobId, reason: string | undefined): CancelRun {
  const command = { kind: 'cancel', ...addressOf(toBinary(job), id) } as const;
  return reason === undefined ? command : { ...command, reason: toStepName(`cancelled: ${reason}`) };
}

/** Reduces the reason why a job ends to a name that its history can hold. */
export function toStepName(reason: string): string {
  return toNote(reason).slice(0, STEP_NAME_LENGTH_MAX).toWellFormed();
}

/** Sends a signal or a cancellation. Resolves to whether the job has accepted it. */
export async function sendSignal(
  channel: ClusterChannel,
  command: SendSignal | CancelRun,
  options: CallOptions,
): Promise<boolean> {
  return isAccepted((await builtInMachineClient(channel, QUEUE_REQUESTS).command(command, options)).result);
}

/** Reads the result of a signal or a cancellation. */
export function isAccepted(result: unknown): boolean {
  const reply = expectKind(result as QueueResult, 'signalled', 'cancelled', 'refused');
  if (reply.kind === 'refused') throw reply.reason === 'run-full' ? runFullError() : stepsFullError();
  return reply.isAccepted;
}

function stepsFullError(): StoreError {
  const message = `a job holds at most ${STEPS_MAX} steps and signals, with ${STEP_BYTES_MAX} bytes in total`;
  return new StoreError('BAD_REQUEST', message, { advice: 'Store large values under keys.' });
}

function runFullError(): StoreError {
  const message = `a run holds at most ${RUN_CALLS_MAX} unread signals, and ${RUN_BYTES_MAX} bytes in total`;
  return new StoreError('BAD_REQUEST', message, {
    advice: 'Let its handler read the signals, and return run.restart().',
  });
}
