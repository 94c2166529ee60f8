/** Finds the cold values that commands and queries will read; see `ReadPlan`. */

import type { ReadPlan } from '../../records/read-plan.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { BuiltInMachines } from '../framework/built-in-machine.ts';
import type { Command, LoggedCommand } from '../framework/command.ts';
import { decodeInternal } from '../framework/internal-command.ts';
import { countBulkWrites } from './deadlines.ts';
import { type Txn, TXN } from './txn/txn-requests.ts';

/** A plan, and what it is made from. */
export interface Planning {
  readonly plan: ReadPlan;
  readonly builtIn: BuiltInMachines;
  readonly tree: RecordTree;
}

type Request = Pick<Command, 'machine' | 'body'>;

export function planQuery(planning: Planning, { machine, body }: Request): void {
  const { plan, builtIn, tree } = planning;
  if (machine === TXN) planTxn(planning, body as Txn);
  else builtIn.get(machine)?.planReads?.query(plan, tree.space(machine), body);
}

/** Plans a log entry: its command, and the background work that is due at its time. */
export function planEntry(planning: Planning, logged: LoggedCommand): void {
  const { plan, builtIn, tree } = planning;
  const internal = decodeInternal(logged);
  for (const { name, planReads } of builtIn.values()) {
    planReads?.expire(plan, tree.space(name), logged.timeMs, countBulkWrites(builtIn, logged));
    if (internal?.kind === 'feature') planReads?.internal(plan, tree.space(name), internal.body as object);
  }
  planCommand(planning, logged);
}

export function planCommand(planning: Planning, { machine, body }: Request): void {
  const { plan, builtIn, tree } = planning;
  if (machine === TXN) planTxn(planning, body as Txn);
  else builtIn.get(machine)?.planReads?.command(plan, tree.space(machine), body);
}

function planTxn(planning: Planning, { compare, success, failure }: Txn): void {
  const { plan, builtIn, tree } = planning;
  for (const comparison of compare) {
    if (plan.isFull) return;
    for (const { name, planReads } of builtIn.values())
      planReads?.comparison(plan, tree.space(name), comparison);
  }
  for (const operation of [...success, ...failure]) {
    if (plan.isFull) return;
    if (operation.kind === 'txn') planTxn(planning, operation);
    if (operation.kind === 'command') planCommand(planning, operation);
  }
}
