import type { Client } from '../../../client/client.ts';
import { ifAllowed } from '../../../client/if-allowed.ts';
import { findUnownedShards, formatShards } from '../../../client/lock/shards/find-unowned-shards.ts';
import { ShardGroup } from '../../../client/lock/shards/shard-group.ts';
import { DASHBOARD_LIMITS } from '../dashboard-limits.ts';
import { truncateNote } from '../view/truncate-note.ts';
import type { ShardRow } from './instances-data.ts';

/** Reads the owners of all shards, and the shards without one. A viewer who may not list locks gets no rows. */
export async function readShardRows(
  { locks, kv, auth }: Client,
  signal: AbortSignal,
): Promise<readonly ShardRow[]> {
  const call = { signal, consistency: 'stale', timeoutMs: DASHBOARD_LIMITS.responseTimeoutMs } as const;
  const held = await ifAllowed(locks.list(call));
  if (held === undefined) return [];
  const owned = new Map<
    string,
    { readonly name: string; readonly owner: string; readonly shards: number[] }
  >();
  for (const {
    name: lock,
    holders: [holder],
  } of held) {
    const parsed = ShardGroup.parseLockName(lock);
    if (parsed === undefined || holder === undefined) continue;
    const row = { name: parsed.name, owner: `${holder.program} on ${holder.host}` };
    owned.getOrInsert(JSON.stringify(row), { ...row, shards: [] }).shards.push(parsed.shard);
  }
  const unowned = await findUnownedShards({ kv, auth }, held, call);
  return [
    ...unowned.map((group) => ({ ...group, owner: 'no owner', health: 'warning' as const })),
    ...[...owned.values()]
      .sort((one, other) => one.owner.localeCompare(other.owner))
      .map((share) => ({ ...share, health: 'fine' as const })),
  ]
    .sort((one, other) => one.name.localeCompare(other.name))
    .map((row) => ({ ...row, shards: truncateNote(`${row.shards.length}: ${formatShards(row.shards)}`) }));
}
