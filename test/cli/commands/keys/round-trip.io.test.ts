/** Whatever `export` writes, `import` stores unchanged. An import reads its whole source, or fails before it writes. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { applyKeyStep } from '../../../../src/apps/consul/keys/key-steps.ts';
import { KeyStore } from '../../../../src/apps/consul/keys/key-store.ts';
import type { Client } from '../../../../src/client/client.ts';
import { defineCollection, field } from '../../../../src/index.ts';
import { ConsulFixture } from '../../../apps/consul/consul-fixture.ts';
import { clientOf } from '../../../client/fixture.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { cases } from '../../../support/cases.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { run } from '../../run-cli.ts';

const SNAPSHOT = gunzipSync(readFileSync(new URL('../../../apps/etcd/etcd-3.4.db.gz', import.meta.url)));
const longRun = fc
  .tuple(fc.constantFrom(' ', ',', ']', '\\', '"', '{', '\n', '\r'), fc.constantFrom(1, 100_000))
  .map(([sign, count]) => Buffer.from(`${sign.repeat(count)}x`));
const entry = fc.record({
  key: fc.string({ unit: 'grapheme', maxLength: 5 }).map((name) => `app/${name}`),
  value: fc.oneof(fc.uint8Array(), longRun),
  flags: fc.constantFrom('0', '42', '18446744073709551615'),
  expires: fc.boolean(),
});

function fileWith(content: string | Uint8Array): string {
  const path = join(temporaryDirectory(), 'source');
  writeFileSync(path, content);
  return path;
}

function setFlags(client: Client, key: string, value: Uint8Array, flags: string): Promise<unknown> {
  return new KeyStore(client).change((tx) => applyKeyStep(tx, { kind: 'set', key, value, flags }));
}

async function stateOf(client: Client): Promise<readonly unknown[]> {
  const store = new KeyStore(client);
  const { entries } = await client.kv.range({ prefix: 'app/' });
  return Promise.all(
    entries.map(async ({ key, value, expires }) => {
      const { states } = await store.readOne(key);
      return [key, Buffer.from(value).toString('latin1'), expires, states[0]?.flags];
    }),
  );
}

test('keys with odd bytes, long runs, TTLs and flags survive an export and an import', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf(cluster.endpoints);
  const { endpoints } = cluster;
  const property = fc.property(
    fc.array(entry, { minLength: 1, maxLength: 4 }),
    fc.constantFrom('', 'app/'),
    fc.boolean(),
    async (entries, prefix, isIndented) => {
      for (const { key, value, flags, expires } of entries) {
        await setFlags(client, key, value, flags);
        if (expires) await client.kv.put(key, value, { ttlMs: 3_600_000 });
      }
      const before = await stateOf(client);
      const stdout = Buffer.from(
        (await run(['export', `--prefix=${prefix}`], { endpoints })).stdout,
        'latin1',
      ).toString();
      await client.kv.deleteRange({ all: true });
      await setFlags(client, entries[0]!.key, Buffer.from('other'), '7');
      const lines = stdout.trimEnd().split('\n');
      const input = isIndented
        ? JSON.stringify(
            lines.map((line) => JSON.parse(line)),
            undefined,
            2,
          )
        : stdout;
      expect(await run(['import', '-', '--yes'], { endpoints, input })).toMatchObject({ status: 0 });
      expect(await stateOf(client)).toEqual(before);
      await client.kv.deleteRange({ all: true });
    },
  );
  await fc.assert(property, { numRuns: cases(30) });
});

test('documents with odd text, long runs and TTLs survive an export and an import', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf(cluster.endpoints);
  const schema = { id: field.integer(), text: field.text({ min: 0, max: 200_000 }) };
  const notes = client.collection(defineCollection('notes', { schema, key: 'id' }));
  const text = fc.oneof(fc.string({ unit: 'binary' }), longRun.map(String));
  const documents = fc.array(fc.tuple(text, fc.boolean()), { minLength: 1, maxLength: 3 });
  const property = fc.property(documents, async (texts) => {
    for (const [id, [each, expires]] of texts.entries())
      await notes.insert({ id, text: each }, expires ? { ttlMs: 3_600_000 } : {});
    const file = join(temporaryDirectory(), 'notes.jsonl');
    expect(await run(['collection', 'export', 'notes', file], cluster)).toMatchObject({ status: 0 });
    for (const id of texts.keys()) await notes.delete(id);
    expect(await run(['collection', 'import', 'notes', file], cluster)).toMatchObject({ status: 0 });
    const again = (await run(['collection', 'export', 'notes'], cluster)).stdout.trimEnd().split('\n');
    for (const [id, expected] of texts.entries()) {
      expect([(await notes.get(id))?.text, '$leftMs' in JSON.parse(again[id]!)]).toEqual(expected);
      await notes.delete(id);
    }
  });
  await fc.assert(property, { numRuns: cases(15) });
});

test('a snapshot of etcd with a flipped bit, or without its end, is refused before any write', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf(cluster.endpoints);
  const position = fc.nat(SNAPSHOT.length - 1);
  const flipped = fc
    .tuple(position, fc.nat(7))
    .map(([at, bit]) => SNAPSHOT.with(at, SNAPSHOT[at]! ^ (1 << bit)));
  const truncated = position
    .map((at) => SNAPSHOT.subarray(0, at | 1))
    .filter(({ length }) => length < SNAPSHOT.length);
  const property = fc.property(fc.oneof(flipped, truncated), async (bytes) => {
    const { status } = await run(['etcd', 'import', fileWith(bytes), '--continue'], cluster);
    expect(status).toBe(2);
  });
  await fc.assert(property, { numRuns: cases(60) });
  expect(await client.kv.count({ prefix: '' })).toBe(0);
});

function dumpOf(kvs: readonly string[], rest = `"count":${kvs.length}`): string {
  return `{"header":{"cluster_id":12345678901234567890,"revision":9},"kvs":[${kvs.join()}],${rest}}\n`;
}

function dumped(key: string, value: string, rest = ''): string {
  return `{"key":"${btoa(key)}","create_revision":2,"mod_revision":3,"version":2,"value":"${btoa(value)}"${rest}}`;
}

test('an import from etcd that would skip anything writes nothing, unless it may continue', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf(cluster.endpoints);
  const good = dumped('good', '\xff');
  const sources: readonly (readonly [string | Uint8Array, string])[] = [
    [dumpOf([good, dumped('leased', 'v', ',"lease":7587848875424506115')]), '1 key with a lease'],
    [dumpOf([good, dumped('large', 'v'.repeat(1_600_000))]), 'large: '],
    [dumpOf([good, dumped('k'.repeat(70_000), 'v')]), 'a key must have'],
    [dumpOf([dumped('good', '')]), '--keys-only'],
    [SNAPSHOT, '1 user'],
  ];
  for (const [source, cause] of sources) {
    const { status, stderr } = await run(['etcd', 'import', fileWith(source)], cluster);
    expect([status === 0, stderr]).toEqual([false, expect.stringContaining(cause)]);
    expect(stderr).toContain('add --continue');
  }
  const partial = fileWith(dumpOf([good], '"more":true,"count":2'));
  expect((await run(['etcd', 'import', partial, '--continue'], cluster)).stderr).toContain('1 of 2 keys');
  expect(await client.kv.count({ prefix: '' })).toBe(0);

  const { endpoints } = cluster;
  const rest = await run(['etcd', 'import', '-', '--continue'], { endpoints, input: sources[1]![0] });
  expect(rest).toMatchObject({ status: 0, stderr: expect.stringContaining('skipped: large') });
  const stored = await client.kv.get('good');
  expect([[...stored!.value], stored?.modRevision, stored?.version]).toEqual([[0xff], 3, 2]);
});

test('a file for another import command is answered with that command', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf(cluster.endpoints);
  const files = {
    import: ['{"key":"a","value":"abcd","created":2}\n', '[{"key":"a","value":"abcd","created":2}]'],
    'etcd import': [SNAPSHOT, dumpOf([dumped('a', 'b')])],
    'consul import': [
      '[\n\t{\n\t\t"key": "a",\n\t\t"flags": 0,\n\t\t"value": "Yg=="\n\t}\n]',
      'service {\n name = "a"\n}',
    ],
  };
  for (const [right, sources] of Object.entries(files))
    for (const wrong of Object.keys(files).filter((each) => each !== right))
      for (const file of sources.map(fileWith))
        expect(await run([...wrong.split(' '), file], cluster)).toMatchObject({
          status: 2,
          stderr: expect.stringContaining(`npx kvorum ${right} `),
        });
  expect(await client.kv.count({ prefix: '' })).toBe(0);
});

test('an import from Consul registers all services of a file, or none', async () => {
  const fixture = await ConsulFixture.start();
  const agent = await fixture.agent();
  const { endpoints } = fixture.cluster;
  const importHcl = (second: string, ...flags: readonly string[]): ReturnType<typeof run> => {
    const text = `services {\n name = "one"\n checks {\n ttl = "30s"\n }\n}\nservices {\n name = "two"\n ${second}\n}\n`;
    return run(['consul', 'import', fileWith(text), '--http', agent.server.url, ...flags], { endpoints });
  };
  for (const second of ['port = 70000', 'check {\n args = ["true"]\n interval = "1s"\n }'])
    for (const flags of [[], ['--dry-run']])
      expect(await importHcl(second, ...flags)).toMatchObject({
        status: 2,
        stderr: expect.stringContaining('nothing was imported: the service "two"'),
      });
  expect(await fixture.client.registry.lookup('one')).toEqual([]);
  expect(await importHcl('port = 80')).toMatchObject({ status: 0 });
  expect(await fixture.client.registry.lookup('one')).toMatchObject([{ checks: [{ id: 'service:one' }] }]);
  await agent.stop();
  await fixture.close();
});

test("etcdctl's watch runs its command for each change, with etcdctl's variables", async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf(cluster.endpoints);
  const { revision } = await client.kv.put('config/a', '1');
  await client.kv.delete('config/a');
  const file = fileWith('');
  const script = `fs.appendFileSync(process.argv[1], ['EVENT_TYPE', 'KEY', 'VALUE'].map((name) => process.env['ETCD_WATCH_' + name]) + ';')`;
  const words = [
    'watch',
    'config/',
    '--prefix',
    `--rev=${revision}`,
    '--limit=2',
    '--',
    process.execPath,
    '-e',
    script,
    file,
  ];
  expect(await run(words, cluster)).toMatchObject({ status: 0 });
  expect(readFileSync(file, 'utf8')).toBe('"PUT","config/a","1";"DELETE","config/a","";');
});
