import { claim } from '../violation.ts';

export interface IndexedOperation {
  readonly client: number | string;
  readonly callUs: number;
  readonly returnUs: number;
  readonly index: number;
  /** Each write has a unique index. A read is ordered after the write with the same index. */
  readonly kind: 'read' | 'write';
}

const NAME = 'linearizability';

/**
 * Checks linearizability for operations whose replies contain the log index at which they took effect. The indexes
 * determine the only possible order, so no search is needed: each operation must come after every operation that
 * returned before it was called.
 *
 * The results themselves are checked separately, by a model of the data.
 *
 * @throws Violation if the order of the indexes contradicts real time, or if two writes have the same index
 */
export function checkLogOrder(operations: readonly IndexedOperation[]): void {
  const writes = new Map<number, IndexedOperation>();
  for (const each of operations) {
    if (each.kind === 'read') continue;
    const other = writes.get(each.index);
    claim(
      other === undefined,
      NAME,
      () =>
        `${describeOperation(each)} has the same index as ${other === undefined ? '' : describeOperation(other)}`,
    );
    writes.set(each.index, each);
  }
  const byCall = [...operations].sort((a, b) => a.callUs - b.callUs);
  const byReturn = [...operations].sort((a, b) => a.returnUs - b.returnUs);
  let returned = 0;
  let latest: IndexedOperation | undefined;
  for (const each of byCall) {
    for (
      let next = byReturn[returned];
      next !== undefined && next.returnUs < each.callUs;
      next = byReturn[++returned]
    ) {
      if (latest === undefined || next.index > latest.index) latest = next;
    }
    if (latest === undefined) continue;
    const before = latest;
    const follows = each.kind === 'write' ? each.index > before.index : each.index >= before.index;
    claim(
      follows,
      NAME,
      () =>
        `${describeOperation(each)} was called after ${describeOperation(before)} had returned, but comes before it in the log`,
    );
  }
}

function describeOperation({ client, kind, index, callUs, returnUs }: IndexedOperation): string {
  return `the ${kind} at index ${index} of client ${client} (${callUs} to ${returnUs} µs)`;
}
