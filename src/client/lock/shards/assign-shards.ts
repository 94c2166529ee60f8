/** The shards of each member that has any, in ascending order. */
export type Shares = ReadonlyMap<string, readonly number[]>;

/**
 * Divides the shards among the members, in shares that differ by at most one. It moves as few shards as that allows, so
 * balanced shares stay as they are.
 */
export function assignShards(count: number, members: readonly string[], before: Shares): Shares {
  const sizeOf = (id: string): number => before.get(id)?.length ?? 0;
  // The larger shares go to the members that already have the most, since each of those then gives up one shard less.
  const shares = members
    .toSorted((one, other) => sizeOf(other) - sizeOf(one))
    .slice(0, count)
    .map((id, rank) => {
      const size = Math.ceil((count - rank) / members.length);
      return { id, size, kept: before.get(id)?.slice(0, size) ?? [] };
    });
  const kept = new Set(shares.flatMap((share) => share.kept));
  const free = Array.from({ length: count }, (_, shard) => shard).filter((shard) => !kept.has(shard));
  return new Map(
    shares.map(({ id, size, kept: own }) => [
      id,
      [...own, ...free.splice(0, size - own.length)].sort((one, other) => one - other),
    ]),
  );
}
