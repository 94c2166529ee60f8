import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import { run } from '../../cli/run-cli.ts';
import { setUpNode } from '../../cli/set-up-node.ts';
import { storedBackup } from '../../support/stored-backup.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { startRestored } from './restored-node.ts';

async function valuesAt({ kv }: Client, revision: number): Promise<readonly string[]> {
  const { entries } = await kv.range({ prefix: 'config/' }, { revision });
  return entries.map((entry) => `${entry.key}=${entry.text()}`);
}

async function keptRevisions({ past }: Client): Promise<readonly object[]> {
  const revisions: object[] = [];
  for await (const each of past.revisions('config/')) revisions.push(each);
  return revisions;
}

test('a cluster restored from a backup file has the kept history, continues it, and rolls back to it', async () => {
  const { cluster, client } = await setUpNode();
  await client.past.keepPrefix('config/', { revisionsMax: 9 });
  await client.kv.put('config/a', '1');
  const { revision: good } = await client.kv.put('config/b', '1');
  await client.kv.delete('config/b');
  const { revision: bad } = await client.kv.put('config/a', '2');
  await client.past.compact(bad);
  const saved = await keptRevisions(client);
  expect(saved).toHaveLength(4);
  const file = join(temporaryDirectory(), 'monday.backup');
  expect(await run(['backup', 'save', file], { endpoints: cluster.endpoints })).toMatchObject({ status: 0 });
  const { revision: lost } = await client.kv.put('config/a', 'lost');

  await using restored = await startRestored(storedBackup(file));
  expect(await keptRevisions(restored.client)).toEqual(saved);
  expect(await valuesAt(restored.client, good)).toEqual(['config/a=1', 'config/b=1']);
  expect(await valuesAt(restored.client, bad)).toEqual(['config/a=2']);
  const { kv, past } = restored.client;
  await expect(kv.get('config/a', { revision: lost })).rejects.toMatchObject({ code: 'REVISION_COMPACTED' });
  expect(await past.rollback({ prefix: 'config/' }, good)).toMatchObject({ kind: 'replaced' });
  const { revision } = await kv.read('config/a');
  expect(await valuesAt(restored.client, revision)).toEqual(['config/a=1', 'config/b=1']);
  expect(await keptRevisions(restored.client)).toMatchObject([{ revision, count: 2 }, ...saved]);
});
