import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { LocalCluster } from '../../cluster/local-cluster.ts';
import { LocalShop } from '../../cluster/local-shop.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

let path = '';

beforeEach(() => {
  path = temporaryDirectory();
});

test('a cluster without a shop has none of its files', async () => {
  const cluster = await LocalCluster.create({ path, size: 3, firstPort: 21_000 });
  expect(cluster.shop.names).toEqual([]);
  expect(cluster.shop.firstContent).toBeUndefined();
  await cluster.shop.close();
  expect(cluster.shop.directory.read()).toBeUndefined();
});

test('the shop does not change the cluster file', async () => {
  const cluster = await LocalCluster.create({ path, size: 3, firstPort: 21_000 });
  const before = readFileSync(join(path, 'cluster.json'), 'utf8');
  cluster.shop.processEntries = [{ name: 'shop-1', port: 21_100 }];
  cluster.shop.firstContent = 'begun';
  expect(readFileSync(join(path, 'cluster.json'), 'utf8')).toBe(before);
  const found = LocalCluster.open({ path }).shop;
  expect(found.urls).toEqual(['http://127.0.0.1:21100']);
  expect(found.firstContent).toBe('begun');
  expect(found.sidecars.living).toEqual([]);
});

test("a new node does not take the shop's port", async () => {
  const cluster = await LocalCluster.create({ path, size: 3, firstPort: 21_000 });
  cluster.shop.processEntries = [{ name: 'shop-1', port: 21_100 }];
  expect(await cluster.freePort()).toBeGreaterThan(21_100);
});

test("the shop's key is stable, and only its owner can read the file", () => {
  const { directory } = new LocalShop(path);
  const key = directory.key();
  expect(key).toMatch(/^[\da-f]{64}$/);
  expect(new LocalShop(path).directory.key()).toBe(key);
  expect(statSync(directory.keyPath).mode & 0o777).toBe(0o600);
  // PowerShell writes files in this encoding.
  writeFileSync(directory.keyPath, `\ufeff${key}\r\n`, 'utf16le');
  expect(directory.key()).toBe(key);
});

test.each(['', '[]', '{"version":2}', '{"version":1,"processes":[{"name":"../n1","port":1}]}'])(
  'a shop file that contains %j is rejected, and the error names the file',
  (text) => {
    writeFileSync(join(path, 'shop.json'), text);
    expect(() => new LocalShop(path).names).toThrow(join(path, 'shop.json'));
  },
);
