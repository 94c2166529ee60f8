import { QUEUE_REQUESTS, QUEUES } from '../../core/machine/features/queue/queue-requests.ts';
import type { QueueResult } from '../../core/machine/features/queue/queue-types.ts';
import type { TurnCommand, TurnResult } from '../../core/machine/features/queue/workflow/workflow-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { retry } from '../../lib/process/retry.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { builtInMachineClient, expectKind } from '../machine-client.ts';
import type { Transaction } from '../txn/transaction.ts';

/** `conflict` and `refused` mean that nothing was changed. `gone` means that the worker has lost the run. */
export type CommitResult =
  | TurnResult
  | { readonly kind: 'conflict' }
  | { readonly kind: 'gone' }
  | { readonly kind: 'refused'; readonly error: StoreError };

const RETRY_DELAY_MS = 1_000;

/**
 * Commits a `turn` command, together with a step's transaction if there is one. It retries during outages and while the
 * store is full, because the step has already had its effect, and would otherwise run again.
 *
 * @throws StoreError if the outcome is unknown, or the signal is aborted
 */
export async function commitTurn(
  channel: ClusterChannel,
  command: TurnCommand,
  tx: Transaction | undefined,
  { signal, onNoSpace }: { readonly signal: AbortSignal; readonly onNoSpace: (error: StoreError) => void },
): Promise<CommitResult> {
  const send = async (): Promise<CommitResult> => {
    const reply = await (tx?.commitWith({ kind: 'command', machine: QUEUES, body: command }) ??
      builtInMachineClient(channel, QUEUE_REQUESTS).command(command, { timeoutMs: Infinity, signal }));
    if (reply === undefined) return { kind: 'conflict' };
    const result = expectKind(reply.result as QueueResult, 'turned', 'refused');
    return result.kind === 'turned' ? result : { kind: 'gone' };
  };
  const shouldRetry = (error: unknown): boolean => {
    if (signal.aborted || !isNotApplied(error)) return false;
    if (error.code === 'NO_SPACE') onNoSpace(error);
    return error.retryable || error.code === 'NO_SPACE';
  };
  try {
    return await retry({ delayMs: RETRY_DELAY_MS, signal, shouldRetry }, send);
  } catch (error) {
    if (signal.aborted || !isNotApplied(error) || error.code === 'CLOSED') throw error;
    return { kind: 'refused', error };
  }
}

function isNotApplied(error: unknown): error is StoreError {
  return error instanceof StoreError && error.outcome === 'not-applied';
}
