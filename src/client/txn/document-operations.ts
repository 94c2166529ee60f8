import { COLLECTIONS } from '../../core/machine/features/collection/collection-requests.ts';
import type { DocumentKey } from '../../core/machine/features/collection/collection-types.ts';
import type { TxnRequestOperation } from '../../core/machine/root/txn/txn-requests.ts';

/** The documents that the operations of `tx.do` write, which the transaction's reads would not see. */
export class DocumentOperations {
  /** The keys by collection. A write in a nested `txn` does not show its key, so `undefined` stands for any. */
  readonly #keys = new Map<string, Set<DocumentKey | undefined>>();

  add(request: object, key?: DocumentKey): void {
    const operation = request as TxnRequestOperation;
    if (operation.kind === 'txn') {
      for (const inner of [...(operation.success ?? []), ...(operation.failure ?? [])]) this.add(inner, key);
    } else if (operation.kind === 'command' && operation.machine === COLLECTIONS) {
      const { collection } = operation.body as { readonly collection: string };
      this.#keys.set(collection, (this.#keys.get(collection) ?? new Set()).add(key));
    }
  }

  /** Whether an operation may write this document or, without a key, any document of the collection. */
  has(collection: string, key: DocumentKey | undefined): boolean {
    const keys = this.#keys.get(collection);
    return keys !== undefined && (key === undefined || keys.has(key) || keys.has(undefined));
  }
}
