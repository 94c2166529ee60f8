import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import { SHARED_SECRETS_STORE_KEY } from '../../../src/lib/base/gateway-store-keys.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { type BackupHeader, encodeBackup, readBackup } from '../../../src/node/backup/backup-file.ts';
import { keysAmong } from '../../../src/node/backup/backup-keys.ts';

const header: BackupHeader = {
  clusterId: 'test',
  revision: 7,
  position: { index: 9, term: 2 },
  takenMs: 1_000,
};

function treeOf(records: readonly (readonly [string, string])[]): RecordTree {
  const tree = new RecordTree([], { codec: msgpackCodec, openRecordsMax: 4 });
  for (const [key, value] of records) tree.put(`kv/${key}`, value);
  return tree;
}

async function read(bytes: Iterable<Uint8Array>): Promise<readonly (readonly [string, unknown])[]> {
  async function* source(): AsyncGenerator<Uint8Array> {
    yield* bytes;
  }
  const backup = await readBackup(source());
  expect(backup.header).toEqual(header);
  const records: (readonly [string, unknown])[] = [];
  for await (const part of backup.records()) {
    for (const { key, encoded } of part) records.push([key, msgpackCodec.decode(encoded)]);
  }
  return records;
}

async function encoded(tree: RecordTree, afterEach = (): void => undefined): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const bytes of encodeBackup(() => ({ header, view: tree.view() }))) {
    chunks.push(bytes);
    afterEach();
  }
  return Buffer.concat(chunks);
}

const latin = fc.string({ unit: fc.constantFrom('a', 'b', 'ÿ'), minLength: 1, maxLength: 5 });

test('a backup contains the state as of its start, even if the state changes meanwhile', async () => {
  const records = fc.uniqueArray(fc.tuple(latin, fc.string()), { selector: ([key]) => key, maxLength: 20 });
  await fc.assert(
    fc.property(records, fc.integer({ min: 1, max: 300 }), async (records, cut) => {
      const tree = treeOf(records);
      const expected = [...tree.range('', undefined)];
      const bytes = await encoded(tree, () => tree.put('kv/a', 'changed'));
      const chunks = Array.from({ length: Math.ceil(bytes.length / cut) }, (_, at) =>
        bytes.subarray(at * cut, (at + 1) * cut),
      );
      expect(await read(chunks)).toEqual(expected);
    }),
    { numRuns: 50 },
  );
});

test('a backup with a flipped bit or a truncated end is rejected', async () => {
  const bytes = await encoded(treeOf([['a', 'value']]));
  for (let at = 0; at < bytes.length; at++) {
    const flipped = Buffer.from(bytes);
    flipped[at] = (flipped[at] ?? 0) ^ 1;
    for (const damaged of [flipped, bytes.subarray(0, at)]) {
      await expect(read([damaged])).rejects.toMatchObject({ code: 'BACKUP_CORRUPT' });
    }
  }
  await expect(read([bytes, Buffer.from('x')])).rejects.toMatchObject({ code: 'BACKUP_CORRUPT' });
});

test('a compressed backup is rejected with advice on how to unpack it', async () => {
  const compressed = gzipSync(await encoded(treeOf([['a', 'value']])));
  await expect(read([compressed])).rejects.toMatchObject({ message: expect.stringContaining('gunzip') });
});

test("the gateways' keys in a backup are restored only on request, and their signing keys never", () => {
  const records = ['a', 'kvorum/gateway/secrets/acme/account', SHARED_SECRETS_STORE_KEY].map((key) => ({
    key: `kv/${key}`,
    encoded: msgpackCodec.encode([1, 1, 1, Buffer.from('value')]),
    bytes: 1,
  }));
  const found = (prefix: string): readonly string[] =>
    keysAmong(records, Buffer.from(prefix), 0).map(({ key }) => Buffer.from(key).toString());
  expect(found('')).toEqual(['a']);
  expect(found('kvorum/gateway/')).toEqual(['kvorum/gateway/secrets/acme/account']);
});

test('restored keys keep their remaining TTL', () => {
  const expiries = { forever: undefined, timed: 900, due: 400, leased: '\0\0\0\0\0\0\0\x01' };
  const records = Object.entries(expiries).map(([key, expiry]) => ({
    key: `kv/${key}`,
    encoded: msgpackCodec.encode([
      1,
      1,
      ...(expiry === undefined ? [1, Buffer.from('')] : [-1, Buffer.from(''), expiry]),
    ]),
    bytes: 1,
  }));
  const found = keysAmong(records, Buffer.from(''), 500);
  expect(found.map(({ key, ttlMs }) => [Buffer.from(key).toString(), ttlMs])).toEqual([
    ['forever', undefined],
    ['timed', 400],
    ['due', 1],
  ]);
});
