/** Each limit of a batch of writes or gets, from both sides. */

import { expect, test } from 'vitest';
import { BATCH_FIELD_BYTES_MAX } from '../../../../../src/core/machine/framework/limits.ts';
import {
  parseBatch,
  refuseWrites,
  wholeRefusal,
} from '../../../../../src/core/machine/root/batch/admit-batch.ts';
import {
  BATCH_OTHERS_MAX,
  BATCH_WRITES_MAX,
  fitsLimit,
  packBatch,
  unpackBatch,
} from '../../../../../src/core/machine/root/batch/batch-requests.ts';
import {
  BATCH_GETS_MAX,
  isBatchGet,
  isGetBatch,
  isValidGetBatch,
} from '../../../../../src/core/machine/root/batch/get-batch-requests.ts';
import { createKv } from '../../../../../src/core/machine/store/kv/kv.ts';

const KV = createKv();
const DELETE = { kind: 'delete', key: 'a' } as const;
const REFUSED = { kind: 'refused', code: 'DENIED', message: 'no' } as const;
const put = (key: string, bytes = 0) => ({ kind: 'put', key, value: new Uint8Array(bytes) }) as const;
const times = <Item>(length: number, item: Item): Item[] => Array.from({ length }, () => item);
const isValid = (batch: object): boolean => parseBatch(batch, KV).kind === 'parsed';
const gets = (...keys: readonly unknown[]): object => ({ kind: 'gets', keys });

test.for<readonly [string, number, (size: number) => boolean]>([
  ['puts', BATCH_WRITES_MAX, (size) => isValid(packBatch(times(size, put('a'))))],
  ['other writes', BATCH_OTHERS_MAX, (size) => isValid(packBatch(times(size, DELETE)))],
  ['bytes of a key', BATCH_FIELD_BYTES_MAX, (size) => isValid(packBatch([put('a'.repeat(size))]))],
  ['bytes of a value', BATCH_FIELD_BYTES_MAX, (size) => isValid(packBatch([put('a', size)]))],
  ['gets', BATCH_GETS_MAX, (size) => isValidGetBatch('kv', gets(...times(size, 'a')))],
  [
    'bytes of the key of a get',
    BATCH_FIELD_BYTES_MAX,
    (size) => isBatchGet('kv', { kind: 'get', key: 'a'.repeat(size) }),
  ],
])('a batch may have 1 to the maximum of %s', ([, max, accepts]) => {
  expect([1, max, max + 1].map(accepts)).toEqual([true, true, false]);
});

test('a batch whose fields have other types, or disagree, is malformed', () => {
  const batch = packBatch([put('a'), DELETE]);
  const changes = [
    { bytes: [...batch.bytes] },
    { others: 'a' },
    { others: [DELETE, DELETE] },
    { bytes: Uint8Array.of(...batch.bytes.subarray(0, -1), 1, 0) },
    { count: 0, bytes: new Uint8Array(), others: [] },
  ];
  expect([{}, ...changes].map((change) => isValid({ ...batch, ...change }))).toEqual([
    true,
    ...changes.map(() => false),
  ]);
});

test('only the state machine kv has gets and batches of gets', () => {
  const queries = [
    null,
    { kind: 'get', key: 'a' },
    gets('a'),
    { kind: 'range', keys: ['a'] },
    { kind: 'gets', keys: 'a' },
  ];
  const kindsOf = (machine: string): readonly string[] =>
    queries.map(
      (query) => (isBatchGet(machine, query) ? 'get' : '') + (isGetBatch(machine, query) ? 'gets' : ''),
    );
  expect([kindsOf('kv'), kindsOf('custom')]).toEqual([['', 'get', 'gets', '', ''], times(5, '')]);
});

test('packed puts are joined only if they are adjacent in one buffer', () => {
  const [one, other] = ['abc', 'def'].map((keys) => packBatch(Array.from(keys, (key) => put(key))).bytes);
  const ranges = [one, one, other, other].map((bytes, at) => {
    const from = 5 * [0, 2, 0, 1][at]!;
    return { bytes: bytes!, from, to: from + 5 };
  });
  const mixed = [...ranges, { ...ranges[1]!, bytes: one! }];
  expect(unpackBatch(packBatch(mixed))).toEqual(Array.from('acdec', (key) => put(key)));
});

test('a write is refused once, and a batch as a whole only without any write left', () => {
  const batch = packBatch([put('a'), DELETE]);
  const partly = refuseWrites(batch, (_, at) => (at === 1 ? REFUSED : undefined));
  const later = { ...REFUSED, message: 'later' };
  const whole = refuseWrites(partly, () => later);
  expect(refuseWrites(batch, () => undefined)).toBe(batch);
  expect([partly, packBatch([REFUSED, DELETE]), whole].map(wholeRefusal)).toEqual([
    undefined,
    undefined,
    { ...later, writes: [later, REFUSED] },
  ]);
});

test('an oversize batch fits a limit only alone, and nothing fits a limit of 0', () => {
  expect([fitsLimit(0, 5, 1), fitsLimit(1, 5, 2), fitsLimit(1, 1, 2), fitsLimit(0, 1, 0)]).toEqual([
    true,
    false,
    true,
    false,
  ]);
});
