import type { AuthClient } from '../../auth/auth-client.ts';
import { binaryText } from '../../bytes.ts';
import { ifAllowed } from '../../if-allowed.ts';
import type { KvClient } from '../../kv/kv-client.ts';
import type { ReadOptions } from '../../options.ts';
import { readAssignment, ShardGroup, SHARDS_PREFIX } from './shard-group.ts';

/** Maximum number of levels below `shards/` that are searched for groups without any owner. */
const SHARD_GROUPS_MAX = 1_000;

/** The shards of one name that have no owner. */
export interface UnownedShards {
  readonly name: string;
  readonly shards: readonly number[];
}

/**
 * Finds the shards without an owner, sorted by name. It omits a group whose assignment the caller may not read.
 *
 * @param held - all held locks
 */
export async function findUnownedShards(
  { kv, auth }: { readonly kv: KvClient; readonly auth: AuthClient },
  held: readonly { readonly name: string }[],
  call: ReadOptions,
): Promise<readonly UnownedShards[]> {
  const owned = Map.groupBy(
    held.flatMap(({ name }) => ShardGroup.parseLockName(name) ?? []),
    ({ name }) => name,
  );
  const levels = (await ifAllowed(listLevels(kv, call))) ?? (await permittedLevels(auth, call));
  const listed = levels.flatMap((level) => ShardGroup.parseLockName(`${level}0`)?.name ?? []);
  const names = new Set([...owned.keys(), ...listed]);
  const groups = [...names].sort().map(async (name) => {
    const entry = await ifAllowed(kv.get(new ShardGroup(name, 0).assignmentKey, call));
    const taken = new Set(owned.get(name)?.map(({ shard }) => shard));
    const all = Array.from({ length: (entry && readAssignment(entry))?.count ?? 0 }, (_, shard) => shard);
    return { name, shards: all.filter((shard) => !taken.has(shard)) };
  });
  return (await Promise.all(groups)).filter(({ shards }) => shards.length > 0);
}

/** Returns a text such as `0-3, 7`. */
export function formatShards(shards: readonly number[]): string {
  const ranges: { readonly from: number; to: number }[] = [];
  for (const shard of shards.toSorted((one, other) => one - other)) {
    const last = ranges.at(-1);
    if (last?.to === shard - 1) last.to = shard;
    else ranges.push({ from: shard, to: shard });
  }
  return ranges.map(({ from, to }) => (from === to ? from : `${from}-${to}`)).join(', ');
}

async function listLevels(kv: KvClient, call: ReadOptions): Promise<readonly string[]> {
  const levels: string[] = [];
  for await (const { key } of kv.list(SHARDS_PREFIX, { ...call, keysOnly: true }))
    if (levels.push(key) === SHARD_GROUPS_MAX) break;
  return levels;
}

/** A caller who may not list all groups finds its own among the prefixes of its permissions. */
async function permittedLevels(auth: AuthClient, { signal }: ReadOptions): Promise<readonly string[]> {
  const permissions = (await auth.enforcedPermissions(signal)) ?? [];
  return permissions.flatMap(({ machine, from }) => (machine === 'kv' ? binaryText(from) : []));
}
