import { isUtf8 } from 'node:buffer';
import { fromBinary, toBinary } from '../../../client/bytes.ts';
import type { Client } from '../../../client/client.ts';
import { ifAllowed } from '../../../client/if-allowed.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import { formatLeaseId } from '../../../client/lease/lease-id.ts';
import { readableNames } from '../../../client/readable.ts';
import { withoutUndefined } from '../../../lib/base/without-undefined.ts';
import { HEX, nameOfText } from '../key-name.ts';
import { DeletedNames } from './deleted-names.ts';
import { keyHistoryReader } from './key-history.ts';
import type { KeyRow, KeysData, ShownEntry } from './keys-data.ts';
import { shownValue, VALUE_BYTES_MAX } from './shown-value.ts';
import { polled, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 1_000;
const KEYS_MAX = 1_000;
/** Maximum bytes of each value in the list. */
const PREVIEW_BYTES_MAX = 120;
/** Maximum number of listed values that one poll reads, and the bytes after which it stops. Later polls read the others. */
const PREVIEWS_PER_POLL = { count: 200, bytes: 4_000_000, concurrent: 10 };
/** Time in ms after which a key's expiry is read again, because its TTL can change without a watch event. */
const TTL_CACHE_MS = 30_000;

/** Polls the keys under the prefix in the `in` parameter, and the key in the `key` parameter. */
export const followKeys: ViewSource = (context) => {
  const { client, query, signal } = context;
  const call = { signal, consistency: 'stale' } as const;
  const prefix = keyOfName(query.get('in') ?? '');
  const key = keyOfName(query.get('key') ?? '');
  const ttlTracker = new KeyTtlTracker(client, signal);
  const previews = new ValuePreviews(client, signal);
  const deletedNames = new DeletedNames(client, prefix, signal);
  const readHistory = keyHistoryReader(context, key);
  return polled(POLL_INTERVAL_MS, async (): Promise<KeysData> => {
    const entry = key.length === 0 ? undefined : await client.kv.get(key, call);
    const history = key.length > 0 && (await readHistory(entry));
    const search = searchLevel(client, prefix, query.get('q') ?? '', deletedNames, signal);
    const level = await ifAllowed(search);
    const readable = level === undefined ? await readableKeys(client) : [];
    // A viewer may have permission for the key alone, or for other prefixes. Otherwise the denial says what to grant.
    if (key.length + readable.length === 0) await search;
    const { keys = [], more = false } = level ?? {};
    return {
      prefix: nameOfKey(prefix),
      keys: await previews.addTo(keys),
      more,
      isListDenied: level === undefined,
      readable,
      key: query.get('key') ?? '',
      entry: entry !== undefined && { ...shownEntry(entry), ...(await ttlTracker.of(entry)) },
      history,
    };
    // The search reads one more page at most, so it needs no longer interval.
  })({ ...context, query: new URLSearchParams() });
};

/** Returns the keys and prefixes that the viewer's permissions name. */
async function readableKeys(client: Client): Promise<KeysData['readable']> {
  const names = await readableNames(client, 'kv');
  return names.flatMap(({ name, isPrefix }) =>
    name === '' ? [] : { name: nameOfText(name), isFolder: isPrefix },
  );
}

/** Lists the first names of a level. If it has more, it adds those that begin with the searched text. */
async function searchLevel(
  client: Client,
  prefix: Uint8Array,
  searched: string,
  deletedNames: DeletedNames,
  signal: AbortSignal,
): Promise<Pick<KeysData, 'keys' | 'more'>> {
  const deleted = await deletedNames.read();
  const level = withDeleted(await readLevel(client, prefix, signal), prefix, deleted);
  if (!level.more || searched === '') return level;
  const start = Buffer.concat([prefix, Buffer.from(searched)]);
  const { keys } = withDeleted(await readLevel(client, start, signal), start, deleted);
  const listed = new Set(level.keys.map(({ name }) => name));
  // The matches come first, so that their values are read first.
  return { keys: [...keys.filter(({ name }) => !listed.has(name)), ...level.keys], more: true };
}

/** Adds the deleted names that begin with `start`, as far as the listing reaches and does not have them. */
function withDeleted(
  { keys, more }: Pick<KeysData, 'keys' | 'more'>,
  start: Uint8Array,
  deleted: readonly string[],
): Pick<KeysData, 'keys' | 'more'> {
  const rows = new Map(keys.map((row) => [toBinary(keyOfName(row.name)), row]));
  const first = toBinary(start);
  const last = more ? [...rows.keys()].at(-1) : undefined;
  for (const name of deleted) {
    if (rows.has(name) || !name.startsWith(first) || (last !== undefined && name > last)) continue;
    const isDirectory = name.endsWith('/') && name !== first;
    rows.set(name, { name: nameOfKey(fromBinary(name)), isFolder: isDirectory, isDeleted: true });
  }
  const sorted = [...rows].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, row]) => row);
  return { keys: sorted.slice(0, KEYS_MAX), more: more || sorted.length > KEYS_MAX };
}

async function readLevel(
  client: Client,
  prefix: Uint8Array,
  signal: AbortSignal,
): Promise<Pick<KeysData, 'keys' | 'more'>> {
  const keys: KeyRow[] = [];
  const options = { keysOnly: true, pageSize: KEYS_MAX + 1, consistency: 'stale', signal } as const;
  for await (const { keyBytes, entry } of client.kv.list(prefix, options)) {
    if (keys.length === KEYS_MAX) return { keys, more: true };
    const versions = withoutUndefined({ modRevision: entry?.modRevision, version: entry?.version });
    keys.push({ name: nameOfKey(keyBytes), isFolder: entry === undefined, ...versions });
  }
  return { keys, more: false };
}

function shownEntry(entry: KeyValue): ShownEntry {
  const { keyBytes, value, createRevision, modRevision, version, expires, lease } = entry;
  return {
    name: nameOfKey(keyBytes),
    value: shownValue(value, VALUE_BYTES_MAX),
    createRevision,
    modRevision,
    version,
    expires,
    ...(lease !== undefined && { lease: formatLeaseId(lease) }),
  };
}

/** Caches the start of each listed value, so that a poll reads only the values that have changed. */
class ValuePreviews {
  readonly #client: Client;
  readonly #signal: AbortSignal;
  #cache = new Map<string, Pick<KeyRow, 'value'> & { readonly modRevision: number }>();

  constructor(client: Client, signal: AbortSignal) {
    this.#client = client;
    this.#signal = signal;
  }

  async addTo(keys: readonly KeyRow[]): Promise<readonly KeyRow[]> {
    const listed = new Set(keys.filter(({ isDeleted }) => !isDeleted).map(({ name }) => name));
    this.#cache = new Map([...this.#cache].filter(([name]) => listed.has(name)));
    const cachedRevisionOf = ({ name }: KeyRow): number => this.#cache.get(name)?.modRevision ?? 0;
    // The oldest come first, so that keys which change constantly do not starve the others.
    const due = keys
      .filter((row) => (row.modRevision ?? 0) > cachedRevisionOf(row))
      .toSorted((one, other) => cachedRevisionOf(one) - cachedRevisionOf(other))
      .slice(0, PREVIEWS_PER_POLL.count);
    for (let bytes = 0; due.length > 0 && bytes < PREVIEWS_PER_POLL.bytes;) {
      const sizes = await Promise.all(
        due.splice(0, PREVIEWS_PER_POLL.concurrent).map((row) => this.#read(row)),
      );
      bytes += sizes.reduce((sum, size) => sum + size, 0);
    }
    return keys.map((row) => {
      const value = this.#cache.get(row.name)?.value;
      return value === undefined ? row : { ...row, value };
    });
  }

  /** Reads one value, and returns its size in bytes. */
  async #read({ name, modRevision = 0 }: KeyRow): Promise<number> {
    const call = { signal: this.#signal, consistency: 'stale' } as const;
    const entry = await ifAllowed(this.#client.kv.get(keyOfName(name), call));
    this.#cache.set(name, {
      modRevision: entry?.modRevision ?? modRevision,
      ...(entry !== undefined && { value: shownValue(entry.value, PREVIEW_BYTES_MAX) }),
    });
    return entry?.value.length ?? 0;
  }
}

class KeyTtlTracker {
  readonly #client: Client;
  readonly #signal: AbortSignal;
  #modRevision = -1;
  #refreshAtMs = 0;
  #expiresMs: number | undefined;

  constructor(client: Client, signal: AbortSignal) {
    this.#client = client;
    this.#signal = signal;
  }

  async of({ keyBytes, modRevision, expires }: KeyValue): Promise<Pick<ShownEntry, 'leftSeconds'>> {
    if (!expires) return {};
    const nowMs = performance.now();
    if (modRevision !== this.#modRevision || nowMs >= this.#refreshAtMs) {
      this.#modRevision = modRevision;
      this.#refreshAtMs = nowMs + TTL_CACHE_MS;
      // Undefined if the key has no TTL or the viewer lacks permission.
      const leftMs = (await ifAllowed(this.#client.kv.timeToLive(keyBytes, { signal: this.#signal })))
        ?.leftMs;
      this.#expiresMs = leftMs === undefined ? undefined : nowMs + leftMs;
    }
    if (this.#expiresMs === undefined) return {};
    return { leftSeconds: Math.max(0, Math.round((this.#expiresMs - nowMs) / 1_000)) };
  }
}

/** Encodes a key or prefix for use in a URL: as text if possible, otherwise in hex. */
function nameOfKey(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes);
  return isUtf8(bytes) ? nameOfText(buffer.toString('utf8')) : `${HEX}${buffer.toString('hex')}`;
}

export function keyOfName(name: string): Uint8Array {
  return name.startsWith(HEX) ? Buffer.from(name.slice(HEX.length), 'hex') : Buffer.from(name);
}
