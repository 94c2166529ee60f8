/** Decides whether requests of etcd would change its keys. Before version 3.5, a database does not record those that did not. */

import { toBinary } from '../../../client/bytes.ts';
import { isWithin } from '../keys/keys-of.ts';
import { type Message, MESSAGES } from '../messages/messages.ts';

type Comparison = Message<'Compare'>;
type Selection = Comparison | Message<'DeleteRangeRequest'>;
type Step = Message<'RequestOp'>;

/** For each selection that has keys, whether they all satisfy its comparison. */
type Findings = ReadonlyMap<Selection, boolean>;

const NUMBERS = {
  VERSION: 'version',
  CREATE: 'create_revision',
  MOD: 'mod_revision',
  LEASE: 'lease',
} as const;
const SIGNS = { EQUAL: [0], GREATER: [1], LESS: [-1], NOT_EQUAL: [-1, 1] } as const;

/** Whether any of the steps would change these entries. It reads them once. */
export async function changesKeys(
  steps: readonly Step[],
  entries: AsyncIterable<Message<'KeyValue'>>,
): Promise<boolean> {
  if (steps.length === 0) return false;
  const findings = await examine(steps.flatMap(selectionsOf), entries);
  return steps.some((step) => writes(step, findings));
}

function selectionsOf({ request_delete_range: deletion, request_txn: txn }: Step): readonly Selection[] {
  if (txn !== undefined) return [...txn.compare, ...[...txn.success, ...txn.failure].flatMap(selectionsOf)];
  return deletion === undefined ? [] : [deletion];
}

async function examine(
  selections: readonly Selection[],
  entries: AsyncIterable<Message<'KeyValue'>>,
): Promise<Findings> {
  const byKey = new Map<string, Selection[]>();
  const ranges: Selection[] = [];
  for (const each of selections)
    (each.range_end.length > 0 ? ranges : byKey.getOrInsertComputed(toBinary(each.key), () => [])).push(each);
  const findings = new Map<Selection, boolean>();
  for await (const entry of entries) {
    const named = byKey.get(toBinary(entry.key)) ?? [];
    for (const each of [...named, ...ranges.filter((range) => isWithin(entry.key, range))])
      findings.set(each, findings.get(each) !== false && 'target' in each && holds(each, entry));
  }
  return findings;
}

function writes(step: Step, findings: Findings): boolean {
  const { request_put: put, request_delete_range: deletion, request_txn: txn } = step;
  if (txn === undefined) return put !== undefined || (deletion !== undefined && findings.has(deletion));
  // The numbers of a missing key are 0, and no comparison of its value holds.
  const missing = MESSAGES.KeyValue.decode(new Uint8Array());
  const succeeds = txn.compare.every(
    (each) => findings.get(each) ?? (each.target !== 'VALUE' && holds(each, missing)),
  );
  return (succeeds ? txn.success : txn.failure).some((each) => writes(each, findings));
}

function holds(comparison: Comparison, entry: Message<'KeyValue'>): boolean {
  const { target, result } = comparison;
  const sign =
    target === 'VALUE'
      ? Buffer.compare(entry.value, comparison.value)
      : signOf(entry[NUMBERS[target]], comparison[NUMBERS[target]]);
  return SIGNS[result].some((each) => each === sign);
}

function signOf(one: number | bigint, other: number | bigint): number {
  return Number(one > other) - Number(one < other);
}
