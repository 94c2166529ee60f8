import type { TxnRequestOperation } from '../../core/machine/root/txn/txn-requests.ts';
import { prefixEnd } from '../../core/records/records.ts';
import { rangeContains } from '../../lib/base/range-contains.ts';

interface Range {
  readonly from: string;
  /** Exclusive; undefined if the range has no end. */
  readonly to: string | undefined;
}

/** The keys that the operations of `Transaction.do` may write. */
export class KeyOperations {
  readonly #keys = new Set<string>();
  readonly #ranges: Range[] = [];

  add(request: object): void {
    const operation = request as TxnRequestOperation;
    if (operation.kind === 'txn') {
      for (const inner of [...(operation.success ?? []), ...(operation.failure ?? [])]) this.add(inner);
    } else if (operation.kind === 'delete-prefix') {
      this.#ranges.push({ from: operation.prefix, to: prefixEnd(operation.prefix) });
    } else if (operation.kind === 'delete-range') {
      this.#ranges.push({ from: operation.from, to: operation.to });
    } else if ('key' in operation && operation.kind !== 'get') {
      this.#keys.add(operation.key);
    }
  }

  has(key: string): boolean {
    return this.#keys.has(key) || this.#ranges.some((range) => rangeContains(range, key));
  }

  /** Whether an operation may write a key of the range. */
  overlaps(range: Range): boolean {
    if (this.#ranges.some((each) => rangeContains(each, range.from) || rangeContains(range, each.from)))
      return true;
    for (const key of this.#keys) if (rangeContains(range, key)) return true;
    return false;
  }
}
