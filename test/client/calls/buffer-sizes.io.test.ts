/** Concurrent puts and gets through the real client and nodes, with sizes on both sides of each buffer's limit. */

import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { expect, test } from 'vitest';
import { BATCH_BYTES_MAX } from '../../../src/client/calls/batches.ts';
import { SLAB_BYTES_MAX } from '../../../src/client/calls/packed-put.ts';
import type { Client } from '../../../src/client/client.ts';
import { BATCH_BYTES, BATCH_FRAMES } from '../../../src/client/connections/link.ts';
import type { PutOptions } from '../../../src/client/kv/key-types.ts';
import type { KeyValue } from '../../../src/client/kv/key-value.ts';
import { BATCH_FIELD_BYTES_MAX } from '../../../src/core/machine/framework/limits.ts';
import {
  BATCH_OTHERS_MAX,
  BATCH_WRITES_MAX,
  WRITE_HEADER_BYTES,
} from '../../../src/core/machine/root/batch/batch-requests.ts';
import { BATCH_GETS_MAX } from '../../../src/core/machine/root/batch/get-batch-requests.ts';
import * as encodedPut from '../../../src/core/machine/root/batch/put-encoding.ts';
import { PACKED_BYTES_MAX, RECORD_BYTES_MAX } from '../../../src/core/machine/store/history/open-record.ts';
import { RANGE_BYTES_MAX } from '../../../src/core/machine/store/keys/kv-limits.ts';
import { POOLED_BYTES_MIN } from '../../../src/lib/base/buffer-pool.ts';
import { COPY_MAX_BYTES, SLAB_BYTES } from '../../../src/lib/base/slab.ts';
import { SHARED_BYTES_MIN } from '../../../src/node/clients/client-watches.ts';
import { DEFAULT_LIMITS } from '../../../src/node/config.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { clientOf, take } from '../fixture.ts';

/** A put of a wave. All puts of a wave are made in one turn, and have distinct keys. */
interface Put {
  readonly valueBytes: number;
  readonly keyBytes?: number;
  readonly options?: PutOptions;
}

const KEY_BYTES = 8;
/** More than the headers that a frame or a record adds to a value. */
const HEADER_BYTES = 160;

const COUNT_LIMITS = [BATCH_FRAMES, BATCH_GETS_MAX, BATCH_OTHERS_MAX, BATCH_WRITES_MAX];
const KEY_LIMITS = [encodedPut.KEY_BYTES_MAX, BATCH_FIELD_BYTES_MAX];
const VALUE_LIMITS = [
  2 ** 8,
  COPY_MAX_BYTES,
  BATCH_FIELD_BYTES_MAX,
  encodedPut.VALUE_BYTES_MAX,
  PACKED_BYTES_MAX,
  RECORD_BYTES_MAX,
  SLAB_BYTES,
  SHARED_BYTES_MIN,
  DEFAULT_LIMITS.loneBytesMax,
  POOLED_BYTES_MIN,
];
const TOTAL_LIMITS = [
  SLAB_BYTES_MAX,
  POOLED_BYTES_MIN,
  BATCH_BYTES_MAX,
  BATCH_BYTES,
  DEFAULT_LIMITS.appendBytesMax,
  DEFAULT_LIMITS.peerBatchBytesMax,
  DEFAULT_LIMITS.watchBytesPerTurnMax,
  RANGE_BYTES_MAX,
];

const bothSidesOf = (limits: readonly number[]): readonly number[] =>
  [...new Set(limits)].flatMap((limit) => [limit - 1, limit, limit + 1]);
const small = (length: number, options?: PutOptions): readonly Put[] =>
  Array.from({ length }, (_, at) => ({ valueBytes: 8 + (at % 130), ...(options && { options }) }));

/** Returns the fewest puts that a batch can carry, and that have this size in it. */
function withTotal(totalBytes: number): readonly Put[] {
  const count = Math.ceil(totalBytes / BATCH_FIELD_BYTES_MAX);
  return Array.from({ length: count }, (_, at) => ({
    valueBytes: Math.floor((totalBytes + at) / count) - WRITE_HEADER_BYTES - KEY_BYTES,
  }));
}

const SIZES: readonly Put[] = [
  ...[0, 1, ...bothSidesOf(VALUE_LIMITS)].map((valueBytes) => ({ valueBytes })),
  ...VALUE_LIMITS.map((limit) => ({ valueBytes: limit - HEADER_BYTES })),
  ...bothSidesOf(KEY_LIMITS).map((keyBytes) => ({ keyBytes, valueBytes: BATCH_FIELD_BYTES_MAX })),
];

const WAVES: readonly (readonly Put[])[] = [
  ...bothSidesOf(COUNT_LIMITS).map((count) => small(count)),
  ...bothSidesOf([BATCH_OTHERS_MAX]).map((count) => small(count, { ttlMs: 3_600_000 })),
  ...bothSidesOf([BATCH_FRAMES]).map((count) => small(count, { previous: true })),
  small(DEFAULT_LIMITS.requestsInFlightMax + 1),
  ...SIZES.map((put) => [put]),
  SIZES,
  SIZES.flatMap((put) => [put, ...small(2), { ...put, options: { ttlMs: 3_600_000 } }]),
  [...small(2), { valueBytes: DEFAULT_LIMITS.valueBytesMax }, ...small(2)],
  ...bothSidesOf(TOTAL_LIMITS).map(withTotal),
];

/** Each value is another part of this text, so a byte in a wrong position changes the value's checksum. */
const TEXT = hash('shake256', 'values', {
  outputLength: DEFAULT_LIMITS.valueBytesMax,
  outputEncoding: 'base64',
});

/** Describes an entry in one line, which is compared and printed much faster than its bytes. */
function describeEntry(
  entry: Pick<KeyValue, 'key' | 'value' | 'createRevision' | 'modRevision' | 'version'>,
): string {
  const { key, value, createRevision, modRevision, version } = entry;
  return [
    key.slice(0, KEY_BYTES),
    key.length,
    value.length,
    crc32(value),
    createRevision,
    modRevision,
    version,
  ].join();
}

/** Makes puts, and remembers what the store must then hold. */
class Writer {
  readonly #client: Client;
  readonly #numbers = new Map<string, { readonly createRevision: number; readonly version: number }>();
  #puts = 0;

  constructor(client: Client) {
    this.#client = client;
  }

  async put({ valueBytes, keyBytes = KEY_BYTES, options }: Put, position: number) {
    const key = `${position}/`.padEnd(keyBytes, '-');
    const text = TEXT.slice(++this.#puts, this.#puts + valueBytes);
    const bytes = Buffer.from(text);
    const value = this.#puts % 2 === 0 ? text : bytes;
    const pending = options ? this.#client.kv.put(key, value, options) : this.#client.kv.put(key, value);
    // A caller may reuse its buffer at once.
    bytes.fill(0);
    const { revision, createRevision, version } = await pending;
    const before = this.#numbers.get(key) ?? { createRevision: revision, version: 0 };
    const numbers = { ...before, version: before.version + 1 };
    this.#numbers.set(key, numbers);
    if (createRevision !== numbers.createRevision || version !== numbers.version)
      expect({ createRevision, version }).toEqual(numbers);
    const line = describeEntry({ key, value: Buffer.from(text), modRevision: revision, ...numbers });
    return { key, revision, line };
  }
}

test('every value and event is correct, with counts and sizes on both sides of each limit', async () => {
  await using cluster = await InProcessCluster.start(2);
  const leader = await cluster.leader();
  const [client, other] = [clientOf(cluster.endpoints), clientOf(cluster.endpoints)];
  const { revision } = await client.kv.put('first', '');
  const watches = [client, other].map((each) =>
    each.watch({ prefix: '', fromRevision: revision + 1 })[Symbol.asyncIterator](),
  );
  const writer = new Writer(client);
  for (const [number, wave] of WAVES.entries()) {
    const puts = await Promise.all(wave.map((put, at) => writer.put(put, at)));
    // A follower has its own copy of each value.
    const options = number % 2 === 0 ? {} : { from: (leader % 2) + 1 };
    const entries = await Promise.all(puts.map(({ key }) => client.kv.get(key, options)));
    expect(entries.map((entry) => entry && describeEntry(entry))).toEqual(puts.map(({ line }) => line));
    const ordered = puts.toSorted((one, next) => one.revision - next.revision).map(({ line }) => line);
    for (const watch of watches) {
      const events = await take(watch, wave.length);
      expect(events.map(({ entry }) => entry && describeEntry(entry))).toEqual(ordered);
    }
  }
});
