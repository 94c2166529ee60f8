import { ifAllowed } from '../../../client/if-allowed.ts';
import { readAssignment, ShardGroup } from '../../../client/lock/shards/shard-group.ts';
import { DASHBOARD_LIMITS } from '../dashboard-limits.ts';
import { truncateNote } from '../view/truncate-note.ts';
import type { ShardRow, ShardsData } from './shards-data.ts';
import { polled, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 2_000;

/** Polls the owners of all shards whose name has a member. */
export const followShards: ViewSource = polled(
  POLL_INTERVAL_MS,
  async ({ client, signal }): Promise<ShardsData> => {
    const call = { signal, consistency: 'stale', timeoutMs: DASHBOARD_LIMITS.responseTimeoutMs } as const;
    const owned = (await client.locks.list(call)).flatMap(({ name, holders: [holder] }) => {
      const parsed = ShardGroup.parseLockName(name);
      return parsed === undefined || holder === undefined ? [] : { ...parsed, ...holder };
    });
    const groups = Array.from(
      Map.groupBy(owned, ({ name }) => name),
      async ([name, locks]) => {
        const owners = Array.from(
          Map.groupBy(locks, ({ program }) => program),
          ([owner, own]) => ({
            ...rowOf(
              name,
              own.map(({ shard }) => shard),
            ),
            owner,
            host: own[0]?.host ?? '',
          }),
        );
        const entry = await ifAllowed(client.kv.get(new ShardGroup(name, 0).assignmentKey, call));
        const length = (entry && readAssignment(entry))?.count ?? 0;
        const taken = new Set(locks.map(({ shard }) => shard));
        const free = Array.from({ length }, (_, shard) => shard).filter((shard) => !taken.has(shard));
        owners.sort((one, other) => one.owner.localeCompare(other.owner));
        return free.length === 0 ? owners : [{ ...rowOf(name, free), health: 'warning' } as const, ...owners];
      },
    );
    return { shards: (await Promise.all(groups)).flat() };
  },
);

function rowOf(name: string, shards: readonly number[]): ShardRow {
  const ranges: { readonly from: number; to: number }[] = [];
  for (const shard of shards.toSorted((one, other) => one - other)) {
    const last = ranges.at(-1);
    if (last?.to === shard - 1) last.to = shard;
    else ranges.push({ from: shard, to: shard });
  }
  const numbers = ranges.map(({ from, to }) => (from === to ? from : `${from}-${to}`)).join(', ');
  return { name, health: 'fine', count: shards.length, numbers: truncateNote(numbers) };
}
