import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { clientOf, setUp } from '../../../client/fixture.ts';
import { GuardedCluster, tokenOf } from '../../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { run } from '../../run-cli.ts';

test('an export and import preserve all bytes, leases, TTLs and the creation order', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const file = join(temporaryDirectory(), 'keys.jsonl');
  const bytes = Uint8Array.from({ length: 256 }, (_, at) => at);
  await client.kv.put('z first', '');
  await client.kv.put(bytes, bytes);
  await client.kv.put('\u{1f600}\n"', 'line\nline');
  await client.kv.put('short', 'x', { ttlMs: 3_600_000 });
  const lease = await client.leases.grant({ ttlMs: 60_000, id: 17n });
  await client.kv.put('leased', 'y', { lease });
  expect(await run(['export', file], { endpoints })).toMatchObject({ status: 0 });
  await lease.revoke();
  const before = (await client.kv.range({ prefix: '' })).entries;
  await client.kv.deleteRange({ all: true }, { inParts: true });
  expect(await run(['import', file, '--json'], { endpoints })).toMatchObject({
    status: 0,
    stdout: '{"imported":5,"kept":0}\n',
  });
  const after = (await client.kv.range({ prefix: '' })).entries;
  expect(
    after.filter(({ lease: id }) => id === undefined).map(({ keyBytes, value }) => [keyBytes, value]),
  ).toEqual(before.map(({ keyBytes, value }) => [keyBytes, value]));
  const created = [...after].sort((one, other) => one.createRevision - other.createRevision);
  expect(created.map(({ key }) => key).filter((key) => /^[a-z]/.test(key))).toEqual([
    'z first',
    'short',
    'leased',
  ]);
  expect((await client.kv.timeToLive('short'))?.leftMs).toBeGreaterThan(3_500_000);
  expect(after.find(({ key }) => key === 'leased')?.lease).toBe(17n);
});

test('an import does not restore keys that expired during the export', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const file = join(temporaryDirectory(), 'keys.jsonl');
  const lease = await client.leases.grant({ ttlMs: 1_000 });
  await client.kv.put('leased', '', { lease });
  await client.kv.put('short', '', { ttlMs: 1_000 });
  await client.kv.put('stays', '');
  cluster.fault = ({ kind }) => {
    if (kind === 'query') cluster.timeMs = 1_000;
    return undefined;
  };
  expect(await run(['export', file], { endpoints })).toMatchObject({ status: 0 });
  expect(await readFile(file, 'utf8')).toMatch(/^{"key":"stays"[^\n]*\n$/);
});

function spread(json: string): string {
  return json === '' ? '' : JSON.stringify(JSON.parse(json), undefined, 2);
}

test('a file that was saved by an editor can be imported, and one with an error changes nothing', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const file = join(temporaryDirectory(), 'keys.jsonl');
  const lines = ['', '{"key":"ä","value":"1"}', '{"key":"b","value":{"base64":"AP8="}}', '', ''];
  const texts = [
    Buffer.from(`\ufeff${lines.join('\r\n')}`),
    Buffer.from(`\ufeff${lines.join('\n')}`, 'utf16le'),
    Buffer.from(lines.join('\r')),
    Buffer.from(lines.slice(1, 3).join('\n')),
    // As `jq .` and `jq --slurp` write them.
    Buffer.from(lines.map(spread).join('\n')),
    Buffer.from(spread(`[${lines.slice(1, 3).join()}]`)),
    Buffer.from(`[${lines.slice(1, 3).join()}]`),
  ];
  for (const text of texts) {
    await client.kv.deleteRange({ all: true }, { inParts: true });
    await writeFile(file, text);
    expect(await run(['import', file], { endpoints })).toMatchObject({
      status: 0,
      stderr: '2 keys imported\n',
    });
    expect((await client.kv.get('ä'))?.text()).toBe('1');
    expect((await client.kv.get('b'))?.value).toEqual(Uint8Array.of(0, 255));
  }
  await client.kv.deleteRange({ all: true }, { inParts: true });
  await writeFile(file, '{"key":"a","value":"1"}\n{"key":"","value":"1"}\n{"key":"c","val');
  const { status, stderr } = await run(['import', file], { endpoints });
  expect(status).toBe(2);
  expect(stderr).toContain('line 2: its key');
  expect(stderr).toContain('line 3: it is incomplete JSON');
  expect(await client.kv.count({ prefix: '' })).toBe(0);
});

const line = (key: string, value: string): string => JSON.stringify({ key, value });

test('an import with a key or a value that is too large changes nothing', async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = [cluster.address(1)];
  const client = clientOf(endpoints);
  const fine = [line('a', '1'), line('b', '2')];
  const long = await run(['import', '-'], {
    endpoints,
    input: [...fine, line('k'.repeat(65_537), '')].join('\n'),
  });
  expect(long).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('line 3: a key must have 1 to 65536'),
  });
  const large = await run(['import', '-', '--json'], {
    endpoints,
    input: [...fine, line('c', 'x'.repeat(1_572_865))].join('\n'),
  });
  expect(JSON.parse(large.stderr)).toMatchObject({
    error: {
      code: 'VALUE_TOO_LARGE',
      outcome: 'not-applied',
      message: expect.stringMatching(/^nothing was imported. line 3: /),
    },
  });
  expect(await client.kv.count({ prefix: '' })).toBe(0);
});

test('a user with only write permission can import', async () => {
  await using guarded = await GuardedCluster.start(1, {
    writer: [{ machine: 'kv', may: 'write', from: 'a', to: 'b' }],
  });
  const imported = await run(['import', '-'], {
    endpoints: [guarded.cluster.address(1)],
    env: { KVORUM_TOKEN: tokenOf('writer') },
    input: line('a', '1'),
  });
  expect(imported).toMatchObject({ status: 0, stderr: '1 key imported\n' });
});

test('an import that the cluster rejects midway reports which lines were written', async () => {
  const { cluster, client } = await setUp(1);
  // The lease of the last line has expired, which only the put itself detects.
  const lines = ['a', 'b', 'c'].map((key, at) => JSON.stringify({ key, value: '', created: at + 1 }));
  const last = JSON.stringify({ key: 'd', value: '', created: 9, lease: '2f' });
  const { status, stderr } = await run(['import', '-', '--json'], {
    endpoints: cluster.endpoints,
    input: [last, ...lines].join('\n'),
  });
  expect(status).toBe(1);
  expect(JSON.parse(stderr)).toMatchObject({
    error: {
      code: 'LEASE_GONE',
      outcome: 'applied',
      message: expect.stringMatching(/; only these lines were imported: 2-4$/),
    },
  });
  expect(await client.kv.count({ prefix: '' })).toBe(3);
});

test("an import replaces Kvorum's internal keys only if the file contains nothing else", async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const cwd = temporaryDirectory();
  const own = 'kvorum/gateway/keys';
  const putAll = async (value: string): Promise<void> => {
    for (const key of ['a', own]) await client.kv.put(key, value);
  };
  await putAll('old');
  await run(['export', 'all.jsonl'], { endpoints, cwd });
  await run(['export', 'own.jsonl', '--prefix', 'kvorum/'], { endpoints, cwd });
  await putAll('new');
  const all = await run(['import', 'all.jsonl'], { endpoints, cwd });
  expect(all.stderr).toBe('1 key imported, 1 of them replaced, 1 existed\n');
  expect((await client.kv.get('a'))?.text()).toBe('old');
  expect((await client.kv.get(own))?.text()).toBe('new');
  expect(await run(['import', 'own.jsonl'], { endpoints, cwd })).toMatchObject({ status: 0 });
  expect((await client.kv.get(own))?.text()).toBe('old');
});

test('an import can skip existing keys, and an export overwrites a file only on request', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const file = join(temporaryDirectory(), 'keys.jsonl');
  await client.kv.put('a', 'old');
  await client.kv.put('b', 'old');
  await run(['export', file, '--prefix', 'a'], { endpoints });
  expect((await readFile(file, 'utf8')).trimEnd().split('\n')).toHaveLength(1);
  expect(await run(['export', file], { endpoints })).toMatchObject({ status: 2 });
  for (const path of [`${file}-missing/keys.jsonl`, `${file}/keys.jsonl`]) {
    const refused = await run(['export', path], { endpoints });
    expect(refused).toMatchObject({ status: 2, stdout: '' });
    expect(refused.stderr).toMatch(/^error: .* cannot be written: its directory does not exist/);
  }
  await client.kv.put('a', 'new');
  expect((await run(['import', file, '--keep'], { endpoints })).stderr).toBe('0 keys imported, 1 existed\n');
  expect((await client.kv.get('a'))?.text()).toBe('new');
});
