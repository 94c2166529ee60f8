import { expect, onTestFinished, test } from 'vitest';
import { KEY_CALLS } from '../../../src/apps/etcd/keys/key-calls.ts';
import type { Message } from '../../../src/apps/etcd/messages/messages.ts';
import type { Client } from '../../../src/client/client.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { setUp } from '../../client/fixture.ts';
import { directCaller } from './call-helpers.ts';

const bytes = (text: string): Uint8Array => Buffer.from(text);
const textOf = (value: Uint8Array): string => Buffer.from(value).toString();
const keysIn = ({ kvs }: Message<'RangeResponse'>): string => kvs.map(({ key }) => textOf(key)).join(' ');

const step = (key: string, more = {}) => ({ request_put: { key: bytes(key), ...more } });
const readAll = (more = {}) => ({
  request_range: { key: bytes('a'), range_end: bytes('z'), ...more },
});
const drop = (key: string, end: string) => ({
  request_delete_range: { key: bytes(key), range_end: bytes(end), prev_kv: true },
});

async function begin(given?: Client) {
  const client = given ?? (await setUp(1)).client;
  const ask = directCaller(KEY_CALLS, client);
  const put = (key: string, value: string, more = {}): Promise<Message<'PutResponse'>> =>
    ask('Put', 'PutResponse', { key: bytes(key), value: bytes(value), ...more });
  const range = (key: string, end: string, more = {}): Promise<Message<'RangeResponse'>> =>
    ask('Range', 'RangeResponse', { key: bytes(key), range_end: bytes(end), ...more });
  const remove = (key: string, end: string, more = {}): Promise<Message<'DeleteRangeResponse'>> =>
    ask('DeleteRange', 'DeleteRangeResponse', { key: bytes(key), range_end: bytes(end), ...more });
  const txn = (request: object): Promise<Message<'TxnResponse'>> => ask('Txn', 'TxnResponse', request);
  return { client, ask, put, range, remove, txn };
}

test('a range selects, sorts, counts and filters keys as in etcd', async () => {
  const { put, range } = await begin();
  for (const key of ['c', 'a', 'b', 'a']) await put(key, `${key}!`);
  const first = await range('a', '');
  expect(first).toMatchObject({ count: 1, more: false, kvs: [{ version: 2, lease: 0n }] });
  const [{ create_revision: created, mod_revision: changed } = { create_revision: 0, mod_revision: 0 }] =
    first.kvs;
  expect([changed - created, first.header?.revision]).toEqual([2, changed]);

  expect(keysIn(await range('a', '\0'))).toBe('a b c');
  expect(keysIn(await range('\0', '\0'))).toBe('a b c');
  expect(keysIn(await range('a', 'c'))).toBe('a b');
  expect(await range('c', 'a')).toMatchObject({ kvs: [], count: 0, more: false });
  expect(await range('x', '')).toMatchObject({ kvs: [], count: 0 });

  const cut = await range('a', '\0', { limit: 2 });
  expect([keysIn(cut), cut.more, cut.count]).toEqual(['a b', true, 3]);
  expect(await range('a', '\0', { limit: 3 })).toMatchObject({ more: false, count: 3 });
  expect(await range('a', '\0', { count_only: true })).toMatchObject({ kvs: [], count: 3 });
  const named = await range('a', '\0', { keys_only: true });
  expect([keysIn(named), named.kvs.map(({ value }) => value.length)]).toEqual(['a b c', [0, 0, 0]]);

  expect(keysIn(await range('a', '\0', { sort_order: 'DESCEND' }))).toBe('c b a');
  expect(keysIn(await range('a', '\0', { sort_target: 'MOD' }))).toBe('c b a');
  const newest = await range('a', '\0', { sort_target: 'CREATE', sort_order: 'DESCEND', limit: 1 });
  expect([keysIn(newest), newest.more, newest.count]).toEqual(['b', true, 3]);
  const late = await range('a', '\0', { min_mod_revision: changed });
  expect([keysIn(late), late.count]).toEqual(['a', 3]);
  expect(await range('a', '', { min_mod_revision: changed + 1 })).toMatchObject({ kvs: [], count: 1 });
});

test('a range reads an earlier revision, and rejects a future or compacted one', async () => {
  const { ask, put, range } = await begin();
  const { header } = await put('a', 'old');
  const revision = header!.revision;
  await put('a', 'new');
  const { header: last } = await put('b', '');
  const before = await range('a', '\0', { revision });
  expect([keysIn(before), textOf(before.kvs[0]!.value)]).toEqual(['a', 'old']);
  expect(before.header!.revision).toBe(last!.revision);
  await expect(range('a', '\0', { revision: Number.MAX_SAFE_INTEGER })).rejects.toMatchObject({
    code: 'REVISION_FUTURE',
  });
  await ask('Compact', 'EmptyResponse', { revision: revision + 1 });
  expect(keysIn(await range('a', '', { revision: revision + 1 }))).toBe('a');
  await expect(range('a', '', { revision })).rejects.toMatchObject({ code: 'REVISION_COMPACTED' });
  await expect(ask('Compact', 'EmptyResponse', { revision: revision + 1 })).rejects.toMatchObject({
    code: 'REVISION_COMPACTED',
  });
});

test('a response that spans several pages reflects one revision', async () => {
  const { client, range } = await begin();
  const value = 'x'.repeat(500_000);
  for (let at = 0; at < 6; at++) await client.kv.put(`p/${at}`, value);
  const whole = await range('p/', 'p0');
  expect([whole.kvs.length, whole.count, whole.more]).toEqual([6, 6, false]);
  const part = await range('p/', 'p0', { limit: 5 });
  expect([part.kvs.length, part.count, part.more]).toEqual([5, 6, true]);
});

test("a put can preserve a key's value or lease, and return the previous entry", async () => {
  const { client, put, range } = await begin();
  const lease = await client.leases.grant({ ttlMs: 60_000 });
  await put('a', '1', { lease: lease.id });
  expect((await put('a', '2', { prev_kv: true, ignore_lease: true })).prev_kv).toMatchObject({
    version: 1,
    lease: lease.id,
  });
  await put('a', '', { ignore_value: true });
  const { kvs } = await range('a', '');
  expect(kvs).toMatchObject([{ version: 3, lease: 0n }]);
  expect(textOf(kvs[0]!.value)).toBe('2');
  await expect(put('a', '3', { ignore_value: true })).rejects.toThrow('etcdserver: value is provided');
  await expect(put('none', '', { ignore_value: true })).rejects.toThrow('etcdserver: key not found');
  await expect(put('', '')).rejects.toThrow('etcdserver: key is not provided');
  await expect(put('a', '', { lease: 5n })).rejects.toMatchObject({ code: 'LEASE_GONE' });
});

test('a deletion counts the keys, and returns their previous values on request', async () => {
  const { put, remove } = await begin();
  for (const key of ['a', 'b', 'c', 'd']) await put(key, key);
  const { header, deleted } = await remove('a', 'c');
  expect(deleted).toBe(2);
  const one = await remove('c', '', { prev_kv: true });
  expect([one.deleted, one.prev_kvs.length, one.header!.revision - header!.revision]).toEqual([1, 1, 1]);
  expect(await remove('c', '')).toMatchObject({
    deleted: 0,
    prev_kvs: [],
    header: { revision: one.header!.revision },
  });
  expect((await remove('\0', '\0', { prev_kv: true })).prev_kvs.map(({ key }) => textOf(key))).toEqual(['d']);
});

test('a transaction compares, then runs its steps in order and in one revision', async () => {
  const { put, txn } = await begin();
  await put('a', '1');
  const read = (key: string, end = '') => ({ request_range: { key: bytes(key), range_end: bytes(end) } });
  const response = await txn({
    compare: [
      { key: bytes('a'), target: 'VALUE', value: bytes('1') },
      { key: bytes('b'), target: 'CREATE', create_revision: 0 },
      { key: bytes('a'), range_end: bytes('\0'), target: 'VERSION', result: 'LESS', version: 5 },
    ],
    success: [
      read('a'),
      step('a', { value: bytes('2') }),
      { request_delete_range: { key: bytes('c'), range_end: bytes('d') } },
      read('a', '\0'),
      {
        request_txn: {
          compare: [{ key: bytes('a'), target: 'VALUE', value: bytes('9') }],
          failure: [step('b', { value: bytes('3') })],
        },
      },
    ],
  });
  expect(response.succeeded).toBe(true);
  const [before, written, deleted, after, inner] = response.responses;
  expect(textOf(before!.response_range!.kvs[0]!.value)).toBe('1');
  expect(written!.response_put!.header!.revision).toBe(response.header!.revision);
  expect(deleted!.response_delete_range!.deleted).toBe(0);
  expect(textOf(after!.response_range!.kvs[0]!.value)).toBe('2');
  expect(inner!.response_txn).toMatchObject({ succeeded: false, responses: [{ response_put: {} }] });
});

test('the comparisons of a nested transaction do not see the effects of earlier steps', async () => {
  const { txn } = await begin();
  const compare = [{ key: bytes('a'), target: 'CREATE', create_revision: 0 }];
  const inner = { request_txn: { compare, success: [step('b')] } };
  const { responses } = await txn({ success: [step('a'), inner] });
  expect(responses[1]!.response_txn).toMatchObject({ succeeded: true, responses: [{ response_put: {} }] });
});

test('a transaction and a deletion return all keys of a range, however large they are', async () => {
  const client = memoryStore();
  onTestFinished(() => client.close());
  const { remove, txn } = await begin(client);
  const all = { key: bytes('l/'), range_end: bytes('l0') };
  const fill = async (count: number, size: number): Promise<void> => {
    const value = 'x'.repeat(size);
    await Promise.all(Array.from({ length: count }, (_, at) => client.kv.put(`l/${at}`, value)));
  };
  const whole = async (...steps: object[]): Promise<unknown[]> => {
    const { responses } = await txn({ success: [...steps, { request_range: all }] });
    const { kvs, count, more } = responses.at(-1)!.response_range!;
    return [kvs.length, count, more];
  };
  // The first range does not fit into one response. The results of the second are too large for a transaction.
  for (const [count, size] of [
    [5, 700_000],
    [1_000, 3_000],
  ] as const) {
    await fill(count, size);
    expect(await whole()).toEqual([count, count, false]);
    expect(await whole(step('other'))).toEqual([count, count, false]);
    const { deleted, prev_kvs } = await remove('l/', 'l0', { prev_kv: true });
    expect([deleted, prev_kvs.length]).toEqual([count, count]);
  }
  // A page holds at most 10,000 keys.
  const puts = Array.from({ length: 10_000 }, (_, at) => op.put(`l/${at}`, ''));
  await client
    .txn()
    .do(...puts)
    .commit();
  await client.kv.put('l/last', '');
  expect(await whole()).toEqual([10_001, 10_001, false]);
  const { header, succeeded, responses } = await txn({
    compare: [{ ...all, target: 'VERSION', result: 'GREATER', version: 0 }],
    success: [{ request_range: { key: all.key } }, drop('l/', 'l0')],
  });
  expect([succeeded, responses[1]!.response_delete_range!.prev_kvs.length]).toEqual([true, 10_001]);
  expect(responses[0]!.response_range!.header!.revision).toBe(header!.revision - 1);
});

test('a large range in a transaction reflects the changes of earlier steps, and no others', async () => {
  const { client, txn } = await begin();
  const value = 'x'.repeat(700_000);
  for (const key of ['a', 'b', 'c', 'd', 'e', 'f']) await client.kv.put(key, value);
  const sorted = { sort_target: 'VERSION', sort_order: 'DESCEND', limit: 4 };
  const { header, responses } = await txn({
    success: [
      readAll(),
      step('b'),
      drop('c', 'e'),
      step('n'),
      readAll(),
      readAll(sorted),
      step('e'),
      drop('f', ''),
    ],
  });
  const [first, , dropped, , second, third, , last] = responses;
  expect(keysIn(first!.response_range!)).toBe('a b c d e f');
  expect(dropped!.response_delete_range!.prev_kvs.map(({ key }) => textOf(key))).toEqual(['c', 'd']);
  const { kvs, count, more } = second!.response_range!;
  expect(kvs.map(({ key, value: { length } }) => `${textOf(key)} ${length}`)).toEqual([
    'a 700000',
    'b 0',
    'e 700000',
    'f 700000',
    'n 0',
  ]);
  expect([count, more]).toEqual([5, false]);
  expect([keysIn(third!.response_range!).slice(0, 1), third!.response_range!.count]).toEqual(['b', 5]);
  expect(third!.response_range).toMatchObject({ more: true, header: { revision: header!.revision } });
  expect(first!.response_range!.header!.revision).toBe(header!.revision - 1);
  expect(last!.response_delete_range!.prev_kvs).toHaveLength(1);
});

test('a deletion whose previous values are compacted immediately fails with an unknown outcome, not a partial result', async () => {
  const { client, remove } = await begin();
  for (const key of ['a', 'b', 'c', 'd']) await client.kv.put(key, 'x'.repeat(700_000));
  const { kv, past } = client;
  const range = kv.range.bind(kv);
  // Another client compacts after the deletion, but before its response is complete.
  kv.range = async (keys, options) => {
    const { revision } = await range(keys, { limit: 1 });
    await past.compact(revision);
    return range(keys, options);
  };
  await expect(remove('a', 'z', { prev_kv: true })).rejects.toMatchObject({ code: 'unavailable' });
});

test("a rejected transaction changes nothing, and fails with etcd's error text", async () => {
  const { put, range, txn } = await begin();
  await put('a', '1');
  const say = (success: object[]): Promise<unknown> =>
    txn({ success }).then(
      () => 'done',
      (error: Error) => error.message,
    );
  expect(await say([step('a'), step('a')])).toBe('etcdserver: duplicate key given in txn request');
  expect(await say([step('b'), step('c', { lease: 7n })])).toBe('etcdserver: requested lease not found');
  expect(await say([step('b'), step('none', { ignore_value: true })])).toBe('etcdserver: key not found');
  expect(await say([step('')])).toBe('etcdserver: key is not provided');
  expect(await say(Array.from({ length: 10_001 }, () => step('x')))).toBe(
    'etcdserver: too many operations in txn request',
  );
  expect(keysIn(await range('\0', '\0'))).toBe('a');
  // Only the keys of the branch that runs must exist.
  const missing = [step('none', { ignore_value: true })];
  expect(await txn({ success: [step('b')], failure: missing })).toMatchObject({ succeeded: true });
});

test('a transaction returns large single keys and previous values as each step saw them', async () => {
  const { client, txn } = await begin();
  for (const key of ['a', 'b', 'c']) await client.kv.put(key, key.repeat(800_000));
  const get = { request_range: { key: bytes('a') } };
  const { responses } = await txn({
    success: [get, step('a', { prev_kv: true }), get, drop('b', ''), drop('c', '')],
  });
  const entries = responses.map(
    (each) =>
      each.response_range?.kvs[0] ?? each.response_put?.prev_kv ?? each.response_delete_range?.prev_kvs[0],
  );
  expect(entries.map((entry) => entry?.value.length)).toEqual([800_000, 800_000, 0, 800_000, 800_000]);
});

test('a deletion that is too large for one revision still returns all previous values', async () => {
  const client = memoryStore();
  onTestFinished(() => client.close());
  const { remove, range } = await begin(client);
  // The events of these long keys exceed the limit of one command.
  for (let at = 0; at < 300; at++) await client.kv.put(`l/${at}`.padEnd(60_000), 'v');
  await client.kv.put('m', '');
  const { deleted, prev_kvs } = await remove('l/', 'l0', { prev_kv: true });
  expect([deleted, prev_kvs.length, keysIn(await range('l', '\0'))]).toEqual([300, 300, 'm']);
});

test('comparisons and filters accept negative numbers', async () => {
  const { put, range, txn } = await begin();
  await put('a', '');
  for (const [result, succeeded] of Object.entries({
    EQUAL: false,
    LESS: false,
    GREATER: true,
    NOT_EQUAL: true,
  }))
    for (const key of [bytes('a'), bytes('none')])
      expect(await txn({ compare: [{ key, target: 'MOD', result, mod_revision: -1 }] })).toMatchObject({
        succeeded,
      });
  expect(await range('a', 'z', { max_mod_revision: -1 })).toMatchObject({ kvs: [], count: 1 });
  expect(keysIn(await range('a', 'z', { min_mod_revision: -1 }))).toBe('a');
});
