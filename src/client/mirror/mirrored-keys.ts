import type { Revision } from '../../lib/base/flavor.ts';

/** The state of a key at a revision. */
export interface MirroredKey<Entry> {
  readonly key: string;
  /** Revision at which the key was last put. */
  readonly modRevision: Revision;
  readonly entry: Entry | undefined;
}

/** A put or a deletion. `entry` is undefined for a deletion. */
export interface MirroredChange<Entry> {
  readonly key: string;
  readonly revision: Revision;
  readonly entry: Entry | undefined;
}

/** A copy of a set of keys at one revision, updated as they change. */
export class MirroredKeys<Entry> {
  readonly #keys = new Map<string, MirroredKey<Entry>>();
  #revision: Revision = 0;

  /** Revision of the store that the copy shows. */
  get revision(): Revision {
    return this.#revision;
  }

  get keys(): ReadonlyMap<string, MirroredKey<Entry>> {
    return this.#keys;
  }

  /** Replaces the copy with the keys read at a revision. Returns the differences. */
  replace(readKeys: readonly MirroredKey<Entry>[], revision: Revision): readonly MirroredChange<Entry>[] {
    const present = new Set(readKeys.map(({ key }) => key));
    const changes: MirroredChange<Entry>[] = [];
    for (const key of this.#keys.keys())
      if (!present.has(key)) changes.push({ key, revision, entry: undefined });
    for (const { key, modRevision, entry } of readKeys)
      if (this.#keys.get(key)?.modRevision !== modRevision)
        changes.push({ key, revision: modRevision, entry });
    this.apply(changes, revision);
    return changes;
  }

  /** Makes the next `replace` treat every key as changed. Needed after a store rollback, which reuses revision numbers. */
  invalidate(): void {
    for (const [key, known] of this.#keys) this.#keys.set(key, { ...known, modRevision: -1 });
  }

  /** Applies all changes up to a revision. */
  apply(changes: readonly MirroredChange<Entry>[], revision: Revision): void {
    for (const { key, revision: modRevision, entry } of changes) {
      if (entry === undefined) this.#keys.delete(key);
      else this.#keys.set(key, { key, modRevision, entry });
    }
    this.#revision = revision;
  }
}
