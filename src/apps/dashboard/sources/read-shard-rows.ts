import type { Client } from '../../../client/client.ts';
import { ifAllowed } from '../../../client/if-allowed.ts';
import { readAssignment, ShardGroup } from '../../../client/lock/shards/shard-group.ts';
import { DASHBOARD_LIMITS } from '../dashboard-limits.ts';
import { truncateNote } from '../view/truncate-note.ts';
import type { ShardRow } from './instances-data.ts';

/** Reads the owners of all shards whose name has a member. A viewer who may not list locks gets no rows. */
export async function readShardRows(
  { locks, kv }: Client,
  signal: AbortSignal,
): Promise<readonly ShardRow[]> {
  const call = { signal, consistency: 'stale', timeoutMs: DASHBOARD_LIMITS.responseTimeoutMs } as const;
  const owned = ((await ifAllowed(locks.list(call))) ?? []).flatMap(({ name, holders: [holder] }) => {
    const parsed = ShardGroup.parseLockName(name);
    return parsed && holder ? { ...parsed, owner: `${holder.program} on ${holder.host}` } : [];
  });
  const groups = Array.from(
    Map.groupBy(owned, ({ name }) => name),
    async ([name, taken]) => {
      const entry = await ifAllowed(kv.get(new ShardGroup(name, 0).assignmentKey, call));
      const length = (entry && readAssignment(entry))?.count ?? 0;
      const free = new Set(Array.from({ length }, (_, shard) => shard));
      for (const { shard } of taken) free.delete(shard);
      const rows = Array.from(
        Map.groupBy(taken, ({ owner }) => owner),
        ([owner, own]): ShardRow => ({
          name,
          owner,
          health: 'fine',
          shards: describeShards(own.map(({ shard }) => shard)),
        }),
      ).sort((one, other) => one.owner.localeCompare(other.owner));
      if (free.size > 0)
        rows.unshift({ name, owner: 'no owner', health: 'warning', shards: describeShards([...free]) });
      return rows;
    },
  );
  return (await Promise.all(groups)).flat();
}

/** Returns a text such as `5: 0-3, 7`. */
function describeShards(shards: readonly number[]): string {
  const ranges: { readonly from: number; to: number }[] = [];
  for (const shard of shards.toSorted((one, other) => one - other)) {
    const last = ranges.at(-1);
    if (last?.to === shard - 1) last.to = shard;
    else ranges.push({ from: shard, to: shard });
  }
  const numbers = ranges.map(({ from, to }) => (from === to ? from : `${from}-${to}`)).join(', ');
  return truncateNote(`${shards.length}: ${numbers}`);
}
