/** Admission of a transaction: it may acknowledge what it has processed, and so free as much space as it takes. */

import type { RecordTree } from '../../../records/record-tree.ts';
import type { BuiltInMachines } from '../../framework/built-in-machine.ts';
import type { Command } from '../../framework/command.ts';
import { KEY_OVERHEAD_BYTES } from '../../store/keys/kv-limits.ts';
import { KV } from '../../store/keys/kv-types.ts';
import { isBatch } from '../built-in-requests.ts';
import { TXN, type Txn, type TxnOperation } from './txn-requests.ts';
import { commandsIn } from './txn.ts';

type Request = Pick<Command, 'machine' | 'body'>;

/** Returns why a command, or one in a transaction, exceeds its state machine's budget; undefined if none does. */
export function whyOverBudget(
  command: Request,
  builtIn: BuiltInMachines,
  tree: RecordTree,
  stateBytesMax: number,
): string | undefined {
  const { machine, body } = command;
  if (machine !== TXN) return builtIn.get(machine)?.overBudget?.(tree.space(machine), body, stateBytesMax);
  const parts = commandsIn(command);
  for (const part of parts) {
    const refusal = builtIn
      .get(part.machine)
      ?.overBudget?.(tree.space(part.machine), part.body, stateBytesMax, parts);
    if (refusal === undefined) continue;
    const isOffset = growthOf(part, builtIn, tree) > 0 && freesSpace(command, builtIn, tree, part.machine);
    return isOffset ? undefined : refusal;
  }
  return undefined;
}

/**
 * Whether a command or transaction frees at least as many bytes as it adds.
 *
 * @param only - counts only the commands of this state machine
 */
export function freesSpace(
  { machine, body }: Request,
  builtIn: BuiltInMachines,
  tree: RecordTree,
  only?: string,
): boolean {
  // A state machine can estimate the growth of single writes, but not of a batch. The caller then checks the batch's
  // writes one by one.
  if (isBatch(machine, body)) return false;
  if (machine !== TXN) return (builtIn.get(machine)?.growth?.(tree.space(machine), body) ?? Infinity) <= 0;
  return (body as Txn).puts === undefined && growthOf(body as Txn, builtIn, tree, only) <= 0;
}

/** Returns an upper estimate of the bytes that an operation adds, which is negative if it frees some. */
function growthOf(
  operation: TxnOperation,
  builtIn: BuiltInMachines,
  tree: RecordTree,
  only?: string,
): number {
  if (operation.kind === 'txn') {
    const sum = (branch: readonly TxnOperation[]): number =>
      branch.reduce(
        (bytes, each) => (bytes === Infinity ? bytes : bytes + growthOf(each, builtIn, tree, only)),
        0,
      );
    const { compare, success, failure } = operation;
    return compare.length === 0 ? sum(success) : Math.max(sum(success), sum(failure));
  }
  const machine = operation.kind === 'command' ? operation.machine : KV;
  if (machine !== (only ?? machine)) return 0;
  if (operation.kind === 'command')
    return builtIn.get(machine)?.growth?.(tree.space(machine), operation.body) ?? Infinity;
  if (operation.kind === 'add') return KEY_OVERHEAD_BYTES + operation.key.length;
  return 'value' in operation ? KEY_OVERHEAD_BYTES + operation.key.length + operation.value.length : 0;
}
