/** Selects the events of a live query on the node, so that a client gets only the changes of its own result. */

import { type KeySelection, selectsKey } from '../../../../lib/base/key-selection.ts';
import type { MachineEvent } from '../../framework/machine.ts';
import { watchedCollection } from './collection-requests.ts';
import type { DocumentChange } from './collection-types.ts';

/** The filter of a watch that selects a range of `collection#index#values`. */
export class LiveQueryFilter {
  /** The keys of all events that the live query may select. */
  readonly keys: KeySelection;
  /** The range of `index#values`. */
  readonly range: KeySelection;
  readonly #index: string;

  private constructor(collection: string, { key, to = '' }: KeySelection) {
    this.keys = { key: `${collection}/`, prefix: true };
    this.range = {
      key: key.slice(collection.length + 1),
      to: to.slice(collection.length + 1),
      prefix: false,
    };
    this.#index = this.range.key.split('#', 1)[0] ?? '';
  }

  /** Returns the filter of a selection of collection events; undefined unless it is a live query. */
  static of(selection: KeySelection): LiveQueryFilter | undefined {
    const collection = watchedCollection(selection);
    const isLive = collection !== undefined && selection.key[collection.length] === '#';
    return isLive ? new LiveQueryFilter(collection, selection) : undefined;
  }

  /** Whether the document was or is in the result, or the event drops the collection or the index. */
  selects({ kind, key, value }: MachineEvent): boolean {
    if (!selectsKey(this.keys, key)) return false;
    if (key === this.keys.key) return kind === 'drop' || (kind === 'drop-index' && value === this.#index);
    const { before, after } = value as DocumentChange;
    return this.contains(before) || this.contains(after);
  }

  /** Whether a document with these entries, from a `DocumentChange`, is in the result. */
  contains(entries: readonly string[]): boolean {
    return entries.some((entry) => selectsKey(this.range, entry));
  }
}
