import type { Revision } from '../../lib/base/flavor.ts';
import type { MirroredChange } from './mirrored-keys.ts';

/** Holds back the changes of a mirror from its map, until they lead to a state that the map may show. */
export class HeldChanges<Value> {
  /** The latest change of each key, so that a long hold needs no more memory than the keys do. */
  readonly #held = new Map<string, MirroredChange<Value>>();
  #released: MirroredChange<Value>[] = [];
  #revision: Revision = 0;

  /** Revision up to which all changes are released. */
  get revision(): Revision {
    return this.#revision;
  }

  hold(changes: readonly MirroredChange<Value>[]): void {
    for (const change of changes) {
      // Deleting first keeps the changes in the order of their revisions.
      this.#held.delete(change.key);
      this.#held.set(change.key, change);
    }
  }

  /** Releases the held changes, which lead to the state of this revision. */
  release(revision: Revision): void {
    for (const change of this.#held.values()) this.#released.push(change);
    this.#held.clear();
    this.#revision = revision;
  }

  /** Returns the changes that were released since the last call. */
  take(): readonly MirroredChange<Value>[] {
    const released = this.#released;
    this.#released = [];
    return released;
  }
}
