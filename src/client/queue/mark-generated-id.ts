import type { GeneratedId } from '../../core/machine/features/queue/run-types.ts';
import { TXN } from '../../core/machine/root/txn/txn-requests.ts';
import { setSendField } from '../../wire/set-send-field.ts';
import type { Operation } from '../txn/operations.ts';

/** Lets the cluster evict the ID once the job and its result are gone. */
export function markGeneratedId(
  send: Operation<number>,
  { hasResult }: { readonly hasResult: boolean },
): Operation<number> {
  const generatedId: GeneratedId = hasResult ? 'with-result' : 'without-result';
  return { ...send, request: setSendField(TXN, send.request, 'generatedId', generatedId) as object };
}
