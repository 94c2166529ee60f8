import { isUtf8 } from 'node:buffer';
import type { Client } from '../../../client/client.ts';
import { ifAllowed } from '../../../client/if-allowed.ts';
import type { KeyValue, KvEvent } from '../../../client/kv/key-value.ts';
import { withoutUndefined } from '../../../lib/base/without-undefined.ts';
import type { KeyChange, KeyRow, KeysData, ShownEntry, ShownValue } from './keys-data.ts';
import { polled, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 1_000;
const KEYS_MAX = 1_000;
/** Maximum number of changes of a key sent to a page. */
const CHANGES_MAX = 20;
/** Maximum bytes of the selected value sent to a page. `FORMER_BYTES_MAX` applies to each earlier value. */
const VALUE_BYTES_MAX = 65_536;
const FORMER_BYTES_MAX = 200;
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
  let changes: readonly KeyChange[] = [];
  let changedAt = -1;
  return polled(POLL_INTERVAL_MS, async (): Promise<KeysData> => {
    const entry = key.length === 0 ? undefined : await client.kv.get(key, call);
    const revision = entry?.modRevision ?? 0;
    if (key.length > 0 && revision !== changedAt) changes = await readChanges(client, key, signal);
    changedAt = revision;
    const { keys, more } = await readLevel(client, prefix, signal);
    return {
      prefix: nameOfKey(prefix),
      keys: await previews.addTo(keys),
      more,
      key: query.get('key') ?? '',
      entry: entry !== undefined && { ...shownEntry(entry), ...(await ttlTracker.of(entry)) },
      changes,
    };
  })(context);
};

/** Prefix of a hex-encoded key name, used for keys that are not printable text. */
const HEX = 'hex:';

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

async function readChanges(
  client: Client,
  key: Uint8Array,
  signal: AbortSignal,
): Promise<readonly KeyChange[]> {
  const changes: KeyChange[] = [];
  for await (const event of client.past.history(key, {
    pageSize: CHANGES_MAX,
    consistency: 'stale',
    signal,
  })) {
    changes.push(changeOf(event));
    if (changes.length === CHANGES_MAX) break;
  }
  return changes;
}

function changeOf({ revision, expired, value }: KvEvent): KeyChange {
  if (value === undefined) return { revision, kind: expired ? 'expired' : 'deleted' };
  return { revision, kind: 'put', value: shownValue(value, FORMER_BYTES_MAX) };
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
    ...(lease !== undefined && { lease: String(lease) }),
  };
}

/** @param bytesMax - maximum number of bytes to show; a UTF-8 character split by this limit is dropped */
function shownValue(value: Uint8Array, bytesMax: number): ShownValue {
  const isText = isUtf8(value);
  const start = Buffer.from(value.subarray(0, bytesMax));
  return {
    form: isText ? 'text' : 'hex',
    shown: isText ? start.toString('utf8').replace(/\uFFFD+$/, '') : start.toString('hex'),
    bytes: value.length,
    isCut: value.length > bytesMax,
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
    const listed = new Set(keys.map(({ name }) => name));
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
  const text = buffer.toString('utf8');
  return isUtf8(bytes) && !/^hex:|\p{Cc}/u.test(text) ? text : `${HEX}${buffer.toString('hex')}`;
}

export function keyOfName(name: string): Uint8Array {
  return name.startsWith(HEX) ? Buffer.from(name.slice(HEX.length), 'hex') : Buffer.from(name);
}
