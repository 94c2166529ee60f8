import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { codeBlocks } from '../../system/manual/pages.ts';
import { SERVICE_KEY, TestShop } from './shop-fixture.ts';

const ADDRESS = 'http://127.0.0.1:7450';

test('the commands in the manual create, pay and confirm an order', async () => {
  const shop = await TestShop.start();
  onTestFinished(() => shop[Symbol.asyncDispose]());
  const block = codeBlocks('src/docs/guides/shop.md').find(({ text }) => text.includes(`SHOP=${ADDRESS}`));
  const script = block?.text.replace(ADDRESS, shop.server.url) ?? 'exit 1';
  const { PATH = '' } = process.env;
  const env = { PATH, KVORUM_SHOP_KEY: SERVICE_KEY };
  const { stdout } = await promisify(execFile)('bash', ['-euc', script], { env });
  const responses = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(responses).toMatchObject([
    { sku: 'mug-1' },
    { name: 'ada' },
    { state: 'paid' },
    { state: 'confirmed' },
  ]);
  expect(await shop.client.shop.products.find('mug-1')).toMatchObject({ stock: 38, sold: 2 });
});
