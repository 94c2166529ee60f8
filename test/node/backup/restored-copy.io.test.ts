import { cp, rm } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import type { RunningNode } from '../../../src/node/running-node.ts';
import { Disks } from '../disks.ts';

const IDS = [1, 2, 3];

/** Stops all nodes, changes their directories, and starts them again. */
async function restart(
  disks: Disks,
  nodes: readonly RunningNode[],
  change: (id: number) => Promise<void>,
): Promise<readonly RunningNode[]> {
  await Promise.all(nodes.map((node) => node.stop()));
  await Promise.all(IDS.map(change));
  return disks.startAll();
}

test('clients notice that all nodes were restored from a copy, and can then continue', async () => {
  await using disks = await Disks.create(3);
  const started = await disks.startAll();
  const client = (): ReturnType<typeof connect> => connect(disks.addresses, { timeoutMs: 60_000 });
  await using early = client();
  await early.kv.put('copied', 'x');
  const copy = (id: number): string => `${disks.directory(id)}.copy`;
  const copied = await restart(disks, started, (id) =>
    cp(disks.directory(id), copy(id), { recursive: true }),
  );

  await using late = client();
  await using reader = client();
  await using watcher = client();
  const watch = watcher.watch({ prefix: 'lost/', fromRevision: 1 });
  for (let at = 0; at < 5; at++) await late.kv.put(`lost/${at}`, 'x');
  for (let at = 0; at < 5; at++) expect((await watch.next()).value).toMatchObject({ key: `lost/${at}` });
  await early.kv.put('lost/early', 'x');
  expect((await watch.next()).value).toMatchObject({ key: 'lost/early' });
  await reader.kv.get('lost/early');
  const next = watch.next().catch((error: unknown) => error);

  await restart(disks, copied, async (id) => {
    await rm(disks.directory(id), { recursive: true });
    await cp(copy(id), disks.directory(id), { recursive: true });
  });
  const expectedError = { code: 'REVISION_FUTURE' };
  expect(await next).toMatchObject(expectedError);
  await expect(reader.kv.get('lost/early')).rejects.toMatchObject(expectedError);
  // The copy has no session of this client, so its put is not applied.
  await expect(late.kv.put('new/late', 'x')).rejects.toMatchObject({
    ...expectedError,
    outcome: 'not-applied',
  });
  await expect(early.kv.put('new/early', 'x')).rejects.toMatchObject({
    ...expectedError,
    outcome: 'applied',
  });

  expect((await reader.kv.range({ prefix: '' })).entries.map(({ key }) => key)).toEqual([
    'copied',
    'new/early',
  ]);
  for (const each of [early, late]) await each.kv.put('again', 'x');
  expect((await reader.kv.get('again'))?.version).toBe(2);
});
