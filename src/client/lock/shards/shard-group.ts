/**
 * What the members of one group of shards store, below `shards/NAME/`:
 * - The key `assignment`: the number of shards, and who should own each. It outlasts all members.
 * - The key `members/ID`, on the member's lease: the member wants shards. Its value is the lease's TTL in ms.
 * - The key `waiting/LEASE`, on a lease that is never renewed: a process waits for an ID that is in use.
 * - The lock `N`, on the member's lease, with the member's ID as its program: the member owns shard N.
 *
 * Only the locks decide who owns a shard. So an outdated assignment may delay a move, but never gives a shard two owners.
 */

import { SHARDS_MAX } from '../../../core/machine/store/lock/lock-requests.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { isObject } from '../../../lib/base/is-object.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import type { Shares } from './assign-shards.ts';

/** Version of this layout and of the hash in `Shards.of`. Processes that disagree on either must not share a name. */
const VERSION = 1;
/** The prefix of all groups. */
export const SHARDS_PREFIX = 'shards/';
const LOCK_NAME = /^shards\/([^/]+)\/(0|[1-9]\d*)$/;

/** Names the keys and locks of one group of shards, and converts its assignment. */
export class ShardGroup {
  readonly name: string;
  readonly count: number;
  readonly prefix: string;
  readonly assignmentKey: string;
  readonly membersPrefix: string;

  constructor(name: string, count: number) {
    this.name = name;
    this.count = count;
    // Without slashes, no group's prefix is below that of another.
    this.prefix = `${SHARDS_PREFIX}${name.replaceAll('%', '%25').replaceAll('/', '%2F')}/`;
    this.assignmentKey = `${this.prefix}assignment`;
    this.membersPrefix = `${this.prefix}members/`;
  }

  /** Returns the group's name and the shard that a lock's name stands for; undefined for any other lock. */
  static parseLockName(lock: string): { readonly name: string; readonly shard: number } | undefined {
    const [, name, shard] = LOCK_NAME.exec(lock) ?? [];
    if (name === undefined) return undefined;
    return { name: name.replaceAll('%2F', '/').replaceAll('%25', '%'), shard: Number(shard) };
  }

  lockName(shard: number): string {
    return `${this.prefix}${shard}`;
  }

  encode(shares: Shares): string {
    return JSON.stringify({ version: VERSION, count: this.count, shares: [...shares] });
  }

  /** @throws StoreError CONFIG_INVALID if the assignment has another count or version */
  decode(entry: KeyValue): Shares {
    const stored = readAssignment(entry);
    if (stored?.count === this.count) return stored.shares;
    const shards = `the shards ${JSON.stringify(this.name)}`;
    throw new StoreError(
      'CONFIG_INVALID',
      stored === undefined
        ? `${shards} have an assignment that this release cannot read`
        : `${shards} have the count ${stored.count}, not ${this.count}`,
      {
        outcome: 'not-applied',
        advice: `Use another name, or stop all members and delete the key ${JSON.stringify(this.assignmentKey)}. Another count maps keys to other shards.`,
      },
    );
  }
}

/** Decodes an assignment; undefined if the value is none, or has another version. */
export function readAssignment(
  entry: KeyValue,
): { readonly count: number; readonly shares: Shares } | undefined {
  try {
    const stored = entry.json();
    if (!isObject(stored)) return undefined;
    const { version, count, shares } = stored as {
      version: unknown;
      count: number;
      shares: [string, number[]][];
    };
    const isValid = version === VERSION && Number.isInteger(count) && count <= SHARDS_MAX;
    return isValid ? { count, shares: new Map(shares) } : undefined;
  } catch {
    return undefined;
  }
}
