import type { Health } from '../dashboard-update.ts';

/** The shards of one name that one member owns, or that nobody owns. */
export interface ShardRow {
  readonly name: string;
  /** ID of the member; absent for the shards without an owner. */
  readonly owner?: string;
  readonly host?: string;
  readonly health: Health;
  readonly count: number;
  /** The shards' numbers, such as `0-3, 7`. */
  readonly numbers: string;
}

export interface ShardsData {
  readonly shards: readonly ShardRow[];
}
