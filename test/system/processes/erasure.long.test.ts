/** After an erasure, a byte search of all data directories and of a new backup finds nothing. */

import { randomUUID } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { expectKind } from '../../../src/client/machine-client.ts';
import { BackupsClient } from '../../../src/operations/backup/backups-client.ts';
import { run, start } from '../../cli/run-cli.ts';
import { filesHolding, markOf } from '../../support/files-holding.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from './process-cluster.ts';

const MARKS = {
  email: markOf('j'),
  street: markOf('q'),
  key: markOf('v'),
  value: markOf('w'),
  large: markOf('z'),
} as const;
const ALL = Object.values(MARKS);

/** Stores the marks. Returns their user, with an archived order and with an open one that has another address. */
async function storeMarks({ kv, shop }: Client): Promise<{ userId: number; openOrder: number }> {
  const account = { name: 'wexford', email: `${MARKS.email}@example.org`, password: 'correct horse' };
  const { userId } = expectKind(await shop.users.register(account), 'user').user;
  await shop.products.add({ sku: 'mug', name: 'Mug', priceMinor: 100, stock: 9 });
  const createOrder = async (street: string): Promise<number> => {
    const wanted = { userId, lines: [{ sku: 'mug', quantity: 1 }], address: { street } };
    return expectKind(await shop.orders.place(wanted, { idempotencyKey: randomUUID() }), 'order').order
      .orderId;
  };
  await shop.orders.cancel(await createOrder(MARKS.street));
  const { order } = expectKind(await shop.orders.cancel(await createOrder(MARKS.street)), 'order');
  const file = { fileId: 'one', host: 'vault', path: '/archive/orders.jsonl', sha256: '0'.repeat(64) };
  await shop.orders.archive(file, [order]);
  await kv.put(`person/${MARKS.key}`, MARKS.value);
  await kv.put('person/photo', MARKS.large.repeat(5_000));
  await kv.put('kept', 'still here');
  return { userId, openOrder: await createOrder('Open Street') };
}

test('an erasure removes deleted data from every member, also one that is down or crashes, and from new backups', async () => {
  await using cluster = await ProcessCluster.start(3);
  const { local, endpoints } = cluster;
  const kvorum = (...words: readonly string[]): ReturnType<typeof run> =>
    run([...words, '--timeout', '90s'], { endpoints: endpoints.slice(0, 2) });
  const holders = (id: number, marks = ALL): readonly string[] =>
    filesHolding(local.directory.dataPath(id), marks);
  const directory = temporaryDirectory();
  const backups = join(directory, 'backups');
  mkdirSync(backups);
  await using client = connect(endpoints, { timeoutMs: 90_000 });
  const { userId, openOrder } = await storeMarks(client);
  const plan = ['backup', 'run', '--to', backups, '--keep-last', '9'];
  expect(await kvorum(...plan, '--once')).toMatchObject({ status: 0 });
  const old = readdirSync(backups).find((name) => name.endsWith('.backup')) ?? '';
  const { revision } = await client.kv.range({ prefix: '' });
  for (const id of local.ids)
    await cluster.statusWhere(id, 'has all', (status) => status.revision >= revision);
  // A graceful shutdown stores the state.
  await local.stop();
  await local.start([1, 2]);
  expect(await kvorum('erase', '--shop-user', String(userId))).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('still exists') as unknown,
  });
  await client.shop.users.delete(userId);
  await client.kv.delete(`person/${MARKS.key}`, { previous: true });
  await client.kv.delete('person/photo');
  for (const mark of ALL) {
    expect(filesHolding(backups, [mark])).toEqual([old]);
    for (const id of local.ids) {
      expect(holders(id, [mark])).toContainEqual(expect.stringMatching(/^log\//));
      expect(holders(id, [mark])).toContainEqual(expect.stringMatching(/^state\//));
    }
  }

  const partial = await kvorum('erase', '--shop-user', String(userId), '--wait', '0', '--yes');
  expect(partial).toMatchObject({ status: 4 });
  expect(partial.stdout).toMatch(/^n3 +\S+ +missing: does not respond$/m);
  expect(partial.stdout).toMatch(
    new RegExp(`^backup .* ${old}\narchive +vault +/archive +orders.jsonl$`, 'm'),
  );
  expect(partial.stderr).toContain(`open orders keep the address of a deleted user: ${openOrder}.`);
  expect(partial.stderr).toMatch(/The erasure is not complete on .*n3\./);
  await until(
    'the members that are up have purged their files',
    () => [...holders(1), ...holders(2)].length === 0,
  );
  expect(holders(3)).not.toEqual([]);

  // All nodes are killed around the moment at which they begin the purge of a second erasure.
  start([...plan, '--continuous'], { endpoints });
  const base = await until('the log is shipped', async () => {
    const [range] = (await new BackupsClient(client).list()).logRanges ?? [];
    return range?.to && range.from;
  });
  await client.shop.orders.cancel(openOrder);
  const { requestIndex } = await client.past.erase();
  await until(
    'the second erasure',
    async () => (await client.past.erasures()).erasures[0]?.requestIndex === requestIndex,
  );
  await cluster.killAll();
  await local.start();
  const complete = await kvorum('erase', '--status', '--wait', '90s', '--json');
  const report = JSON.parse(complete.stdout) as { revision: number; newBackups: readonly { file: string }[] };
  expect(report).toMatchObject({
    done: true,
    members: [1, 2, 3].map((id) => ({ id, state: 'erased' })),
    backups: expect.arrayContaining([expect.objectContaining({ file: old })]) as unknown,
    newBackups: [{ plan: 'main', file: expect.stringMatching(/\.backup$/) as unknown }],
    shippedLogs: expect.arrayContaining([expect.objectContaining({ plan: 'main' })]) as unknown,
    openOrders: [],
  });
  expect(local.ids.flatMap((id) => holders(id, [...ALL, 'Open Street']))).toEqual([]);
  expect(filesHolding(backups, ALL)).toEqual([old]);
  expect((await client.kv.get('kept'))?.text()).toBe('still here');

  await until('the note beside the backups', () => {
    const note = readdirSync(backups).find((name) => name.endsWith('.json'));
    return note !== undefined && readFileSync(join(backups, note), 'utf8').includes(`:${report.revision},`);
  });
  const restore = async (file: string, to: string): Promise<string> =>
    (await run(['backup', 'restore', join(backups, file), join(directory, to)], { endpoints })).stderr;
  expect(await restore(report.newBackups[0]?.file ?? '', 'new')).toMatch(/^restored revision/);
  await cluster.killAll();
  const point = ['--revision', String(base.revision), '--restore-erased'];
  const replayed = await run(['backup', 'restore', backups, join(directory, 'point'), ...point], {
    endpoints,
  });
  expect(replayed).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('before the erasure') as unknown,
  });
  expect(await restore(old, 'old')).toMatch(/^error: this state is from before the erasure of /);
});
