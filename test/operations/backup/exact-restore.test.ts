import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { BackedUpKey } from '../../../src/node/backup/backup-keys.ts';
import { ExactRestore } from '../../../src/operations/backup/exact-restore.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';

type Contents = Readonly<Record<string, string>>;
const HOUR_MS = 3_600_000;

function keysOf(
  contents: Contents,
  more: Readonly<Record<string, Partial<BackedUpKey>>> = {},
): BackedUpKey[] {
  return Object.entries(contents)
    .map(([key, value]) => ({ key: Buffer.from(key), value: Buffer.from(value), ...more[key] }))
    .toSorted((one, other) => Buffer.compare(one.key, other.key));
}

/** @param onLastKey - runs in each pass when the backup has been read, which is before the last writes */
function restoreOf(
  { kv }: Client,
  prefix: string,
  keys: readonly BackedUpKey[],
  onLastKey?: () => Promise<void>,
): ExactRestore {
  async function* readKeys(): AsyncGenerator<BackedUpKey, void> {
    yield* keys;
    await onLastKey?.();
  }
  return new ExactRestore({ kv, call: { timeoutMs: 60_000 }, prefix, readKeys });
}

async function fill({ kv }: Client, contents: Contents): Promise<void> {
  await Promise.all(Object.entries(contents).map(([key, value]) => kv.put(key, value)));
}

async function contentsOf({ kv }: Client): Promise<Contents> {
  const contents: Record<string, string> = {};
  for await (const each of kv.scan({ prefix: '' })) contents[each.key] = each.text();
  return contents;
}

async function differing(restore: ExactRestore): Promise<readonly string[]> {
  const keys: string[] = [];
  await restore.verify(({ key }) => keys.push(Buffer.from(key).toString()));
  return keys;
}

/** Returns a value of 2 kB, and a key whose order in UTF-8 differs from that in UTF-16. */
function entry(id: number, letter: string): [string, string] {
  return [`u/${['\uFF5E', '\u{1F600}', ''][id % 3]}${id}`, letter.repeat(2_000)];
}

test('a prefix of several pages becomes equal to the backup, and its neighbours are untouched', async () => {
  await using client = memoryStore();
  const ids = Array.from({ length: 2_000 }, (_, id) => id);
  const saved = Object.fromEntries(ids.filter((id) => id % 4 !== 0).map((id) => entry(id, 'a')));
  const now = Object.fromEntries(
    ids.filter((id) => id % 4 !== 1).map((id) => entry(id, id % 4 === 2 ? 'a' : 'b')),
  );
  await fill(client, { ...now, u: 'before', u0: 'after' });
  const restore = restoreOf(client, 'u/', keysOf(saved));
  const counts = { added: 500, changed: 500, removed: 500, unchanged: 500, leased: 0 };
  expect(await restore.preview(() => undefined)).toEqual(counts);
  expect(await contentsOf(client)).toEqual({ ...now, u: 'before', u0: 'after' });
  expect(await restore.apply()).toEqual(counts);
  expect(await contentsOf(client)).toEqual({ ...saved, u: 'before', u0: 'after' });
  expect(await differing(restore)).toEqual([]);
});

test('values written after the preview or during the restore are kept and reported', async () => {
  await using client = memoryStore();
  await fill(client, { b: 'bad', c: 'bad', d: 'bad', e: 'bad', f: 'bad' });
  let during: Contents = {};
  const restore = restoreOf(client, '', keysOf({ a: 'old', b: 'old', c: 'old', f: 'old' }), () =>
    fill(client, during),
  );
  await restore.preview(() => undefined);
  const before = { b: 'new', d: 'new', g: 'new' };
  await fill(client, before);
  during = { a: 'new', c: 'new', e: 'new' };
  expect(await restore.apply()).toMatchObject({ added: 0, changed: 1, removed: 0 });
  expect(await contentsOf(client)).toEqual({ ...before, ...during, f: 'old' });
  expect(await differing(restore)).toEqual(['a', 'b', 'c', 'd', 'e', 'g']);
});

test('leased and internal keys are skipped, and TTLs are restored', async () => {
  await using client = memoryStore();
  const lease = await client.leases.grant({ ttlMs: HOUR_MS });
  await client.kv.put('held', 'now', { lease });
  await client.kv.put('gained-ttl', 'same', { ttlMs: HOUR_MS });
  await fill(client, {
    'lost-ttl': 'same',
    'was-held': 'now',
    'kvorum/jobs/a': 'now',
    'kvorum/gateway/a': 'now',
  });
  const saved = {
    'gained-ttl': 'same',
    'lost-ttl': 'same',
    'was-held': 'old',
    released: 'old',
    'kvorum/b': 'old',
  };
  const more = {
    'lost-ttl': { ttlMs: HOUR_MS },
    'was-held': { isLeased: true },
    released: { isLeased: true },
  } as const;
  const restore = restoreOf(client, '', keysOf(saved, more));
  await restore.preview(() => undefined);
  expect(await restore.apply()).toEqual({ added: 0, changed: 2, removed: 0, unchanged: 0, leased: 3 });
  expect(await client.kv.get('gained-ttl')).toMatchObject({ expires: false });
  expect(await client.kv.get('lost-ttl')).toMatchObject({ expires: true });
  expect(await contentsOf(client)).toMatchObject({ held: 'now', 'was-held': 'now', 'kvorum/jobs/a': 'now' });
  expect(await restoreOf(client, 'kvorum/', []).preview(() => undefined)).toMatchObject({ removed: 1 });
});
