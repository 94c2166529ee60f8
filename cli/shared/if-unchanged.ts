import { binaryText, fromBinary } from '../../src/client/bytes.ts';
import { refusal } from '../../src/client/kv/key-results.ts';
import { type Operation, op } from '../../src/client/txn/operations.ts';
import type { KvCommand, KvRefusal, KvResult } from '../../src/core/machine/store/keys/kv-types.ts';
import type { CliContext } from '../connection/data-command.ts';
import { conditionFalse } from '../output/failure.ts';

/** Help text of `--if-rev` for commands that can also create a key. */
export const IF_REV_HELP = 'only if the key was last changed at this revision; 0: only if it does not exist';

/**
 * Compare-and-swap: runs a command only if its key was last changed at `modRevision`, or does not exist if that is 0.
 *
 * @throws CommandFailure CONDITION_FALSE if the key was changed at another revision
 */
export async function ifUnchanged<Kind extends KvCommand['kind']>(
  { client, call }: CliContext,
  modRevision: number,
  command: KvCommand & { readonly kind: Kind; readonly key: string },
): Promise<KvResult & { readonly kind: Kind }> {
  const key = fromBinary(command.key);
  const operation: Operation<KvResult & { readonly kind: Kind }> = {
    request: command,
    shape: (result) => result as KvResult & { readonly kind: Kind },
  };
  const outcome = await client
    .txn()
    .if(key, 'modRevision', '=', modRevision)
    .do(operation)
    .else(op.get(key))
    .commit(call);
  if (outcome.kind === 'refused') throw refusal((outcome.result as { readonly reason: KvRefusal }).reason);
  if (outcome.kind === 'success') return outcome.results[0];
  throw conditionFalse(binaryText(command.key), outcome.results[0]?.modRevision);
}
