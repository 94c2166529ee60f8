/** A deletion that does not begin under `kvorum/` or `.consul/` spares those keys, on every path. */

import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { op } from '../../src/client/txn/operations.ts';
import { run } from '../cli/run-cli.ts';
import { ConsulFixture } from './consul/consul-fixture.ts';
import { EtcdFixture } from './etcd/etcd-fixture.ts';

const RESERVED = ['.consul/', 'kvorum/'];
const KEYS = [
  '.ca',
  '.consul/own/1',
  '.consul0',
  'a',
  'kafka',
  'kvorum',
  'kvorum/',
  'kvorum/api/1',
  'kvorum/jobs/1',
  'kvorum0',
  'z',
];
const BOUNDS = ['!', '.consul/', '0', 'k', 'kvorum.', 'kvorum/b', 'kvorum/k', '~', ...KEYS].toSorted();
const PREFIXES = ['.c', '.consul/', '.consul/own', 'k', 'kvorum', 'kvorum/', 'kvorum/api', 'kvorum0', 'ka'];

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const endOf = (prefix: string): string =>
  prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);

test('all paths delete the same keys', async () => {
  const consul = await ConsulFixture.start();
  onTestFinished(() => consul.close());
  const { client, cluster } = consul;
  const agent = await consul.agent();
  const etcd = await EtcdFixture.start({ client, connect: () => client });
  const endpoints = [cluster.address(1)];
  const ranges = fc.oneof(
    fc.subarray(BOUNDS, { minLength: 2, maxLength: 2 }).map(([from = '', to = '']) => ({ from, to })),
    fc.constantFrom(...PREFIXES).map((prefix) => ({ prefix })),
  );
  const property = fc.property(ranges, async (range) => {
    const { from, to } = 'prefix' in range ? { from: range.prefix, to: endOf(range.prefix) } : range;
    const spared = RESERVED.filter((prefix) => !from.startsWith(prefix));
    const deleted = KEYS.filter(
      (key) => key >= from && key < to && !spared.some((each) => key.startsWith(each)),
    );
    const words = 'prefix' in range ? ['--prefix', from] : [from, '--to', to];
    const paths = {
      node: () => client.machine('kv').command({ kind: 'delete-range', from, to }),
      client: () => client.kv.deleteRange(range),
      parts: () => client.kv.deleteRange(range, { inParts: true }),
      txn: () => client.txn().do(op.deleteRange(range)).commit(),
      command: () => run(['delete', ...words, '--yes'], { endpoints }),
      etcd: async () => {
        const request = { key: base64(from), range_end: base64(to), prev_kv: true };
        const { prev_kvs = [] } = (await etcd.json('/v3/kv/deleterange', request)).body;
        expect(prev_kvs.map(({ key }: { key: string }) => key)).toEqual(deleted.map(base64));
      },
      ...('prefix' in range && {
        consul: () => agent.request(`/v1/kv/${from}?recurse`, { method: 'DELETE' }),
      }),
    };
    for (const [path, remove] of Object.entries(paths)) {
      await Promise.all(KEYS.map((key) => client.kv.put(key, 'x')));
      await remove();
      const left = await Promise.all(KEYS.map(async (key) => (await client.kv.get(key))?.key));
      // The agents' keys are no keys of Consul's, so its API cannot name them.
      const expected = path === 'consul' && from.startsWith('.consul/') ? [] : deleted;
      expect([path, KEYS.filter((key) => !left.includes(key))]).toEqual([path, expected]);
    }
  });
  const examples = [
    { prefix: 'k' },
    { prefix: '.c' },
    { prefix: '.consul/own' },
    { from: '!', to: 'kvorum/b' },
  ].map((range): [typeof range] => [range]);
  await fc.assert(property, { numRuns: 8, examples });
});

test('the etcd API spares them when it divides a large deletion', async () => {
  const etcd = await EtcdFixture.start();
  const { kv } = etcd.store;
  const keys = ['a/', 'kvorum/api/', 'z/'].flatMap((prefix) =>
    Array.from({ length: 5_001 }, (_, at) => prefix + at),
  );
  await Promise.all(keys.map((key) => kv.put(key, '')));
  const { body } = await etcd.json('/v3/kv/deleterange', { key: 'AA==', range_end: 'AA==' });
  expect([body.deleted, await kv.count({ prefix: 'kvorum/api/' })]).toEqual(['10002', 5_001]);
});
