import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { GATEWAY_SECRETS, PRIVATE_KEYS_STORE_KEY } from '../../../../src/lib/base/gateway-store-keys.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { run } from '../../run-cli.ts';
import { setUpNode } from '../../set-up-node.ts';

test("only an export that names the gateways' secrets has them, and its file is private", async () => {
  const { cluster, client } = await setUpNode();
  await client.kv.put(PRIVATE_KEYS_STORE_KEY, 'hidden');
  const [all, named] = [join(temporaryDirectory(), 'all'), join(temporaryDirectory(), 'named')];
  await run(['export', all], { endpoints: cluster.endpoints });
  await run(['export', named, '--prefix', GATEWAY_SECRETS], { endpoints: cluster.endpoints });
  expect([all, named].map((path) => readFileSync(path, 'utf8').includes('hidden'))).toEqual([false, true]);
  expect([all, named].map((path) => statSync(path).mode & 0o777)).toEqual([0o666 & ~process.umask(), 0o600]);
});
