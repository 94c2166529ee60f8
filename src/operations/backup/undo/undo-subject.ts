import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import type { ReadSpaces } from '../../../core/records/spaces.ts';
import type { ItemVersion } from '../../../node/backup/replayed-items.ts';
import type { StoredVersion, VersionSummary } from './version-summary.ts';

/**
 * A compare-and-swap that replaces an item's current version with an earlier one. An undefined version means that the
 * item does not exist.
 */
export interface Reversal {
  readonly id: string;
  readonly current: VersionSummary | undefined;
  readonly earlier: StoredVersion | undefined;
}

/** `changed`: the item is no longer the current version. `refused`: the earlier version breaks a rule, such as uniqueness. */
export type ReversalOutcome =
  | { readonly kind: 'done' | 'changed' }
  | { readonly kind: 'refused'; readonly reason: string };

/** The items whose changes are undone: the keys with a prefix, or the documents of a collection. */
export interface UndoSubject {
  /** Whether events of this state machine and key concern the subject. */
  wants(machine: string, key: string): boolean;
  /** Returns the id of the item that an event changes; `all` if it removes all items, and undefined if it changes none. */
  changedBy(event: StoreEvent): { readonly id: string } | 'all' | undefined;
  read(state: ReadSpaces, id: string): ItemVersion | undefined;
  summarize(version: ItemVersion): VersionSummary;
  /**
   * Reads an item from the running cluster. The result lacks `expiresMs`, and its `revision` may be later than the
   * item's last write.
   *
   * @param knownVersion - is returned instead if the item has not been written since that version
   */
  readCurrent(id: string, knownVersion: VersionSummary | undefined): Promise<VersionSummary | undefined>;
  /**
   * Resolves to whether the subject exists in the running cluster, so that items can be written to it.
   *
   * @param state - the state at the end of the window
   * @throws StoreError COLLECTION_UNKNOWN if the subject exists neither there nor now, and the window has not changed it
   */
  isPresent(state: ReadSpaces, { isChanged }: { readonly isChanged: boolean }): Promise<boolean>;
  /** Notes what the subject needs from the state before the window. Returns the ids of all items if the window removed all. */
  begin(state: ReadSpaces, { hasLostAll }: { readonly hasLostAll: boolean }): Iterable<string>;
  /** Returns an item's key as the user knows it. */
  nameOf(id: string): string;
  /**
   * Writes the earlier version to the running cluster, unless the item has changed meanwhile.
   *
   * @param ttlMs - the remaining TTL of the earlier version, if it has one
   */
  reverse(reversal: Reversal, ttlMs: number | undefined): Promise<ReversalOutcome>;
}
