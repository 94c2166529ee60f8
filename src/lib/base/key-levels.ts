/** The levels of a key end with `/`, as in etcd and Consul, or with `:`, as in Redis. A leading separator ends no level. */

const LEVEL = /[/:]*[^/:]+[/:]/y;

/** Returns the offset after the level that begins at `from`; undefined if the rest of the key is its last level. */
export function findLevelEnd(key: string, from: number): number | undefined {
  LEVEL.lastIndex = from;
  return LEVEL.test(key) ? LEVEL.lastIndex : undefined;
}

/** Returns up to `depth` levels of a key, without its last one; empty if it has only one. */
export function prefixOfLevels(key: string, depth: number): string {
  let end = 0;
  for (let level = 0; level < depth; level++) end = findLevelEnd(key, end) ?? end;
  return key.slice(0, end);
}
