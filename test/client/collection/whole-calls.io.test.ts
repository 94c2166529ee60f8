/** Guarantees that span several requests: deadlines, large transactions, fenced deletes and failed indexes. */

import { expect, test } from 'vitest';
import { z } from 'zod';
import { op } from '../../../src/client/client.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { TXN_COLLECTION_WORK_MAX } from '../../../src/core/machine/features/collection/collection-limits.ts';
import { TXN_DELETED_KEYS_MAX } from '../../../src/core/machine/root/txn/txn-requests.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { clientOf, refusingEndpoint, setUp } from '../fixture.ts';
import { fill, plainTickets, ticket, tickets } from './fixture.ts';

test('a write that waits for an earlier one of its document ends by its own deadline or signal', async () => {
  const client = clientOf([await refusingEndpoint()], { timeoutMs: 5 });
  const t = client.collection(tickets);
  const endless = [t.update('t1', {}, { timeoutMs: Infinity }), t.ready()].map((call) =>
    call.catch((error: unknown) => error),
  );
  const stop = new AbortController();
  const aborted = t.update('t1', {}, { signal: stop.signal });
  for (const call of [() => t.update('t1', {}, { timeoutMs: 5 }), () => t.delete('t1')])
    await expect(call()).rejects.toMatchObject({ code: 'TIMEOUT', outcome: 'not-applied' });
  stop.abort();
  await expect(aborted).rejects.toMatchObject({ code: 'ABORTED', outcome: 'not-applied' });
  await client.close();
  expect(await Promise.all(endless)).toMatchObject([{ code: 'CLOSED' }, { code: 'CLOSED' }]);
});

test('a membership change that is aborted in flight has an unknown outcome, although its check fails', async () => {
  const { cluster, client } = await setUp(1);
  const stop = new AbortController();
  cluster.fault = ({ kind }) => (kind === 'member-change' ? (stop.abort(), 'ignore') : undefined);
  await expect(client.members.remove(1, { signal: stop.signal })).rejects.toMatchObject({
    code: 'ABORTED',
    outcome: 'unknown',
  });
});

test('a transaction reads and updates as many documents as the guide says', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)]);
  const counters = defineCollection('counters', {
    schema: z.object({ id: z.number(), count: z.number() }),
    key: 'id',
  });
  const ids = Array.from({ length: TXN_COLLECTION_WORK_MAX }, (_, id) => id);
  const t = client.collection(counters);
  const inserts = ids.map((id) => t.op.insert({ id, count: 0 }));
  expect(
    await client
      .txn()
      .do(...inserts)
      .commit(),
  ).toMatchObject({ kind: 'success' });
  await client.transact(
    async (tx) => {
      for (let from = 0; from < ids.length; from += 500)
        await Promise.all(
          ids.slice(from, from + 500).map((id) => tx.collection(counters).update(id, { count: 1 })),
        );
    },
    { timeoutMs: Infinity },
  );
  let sum = 0;
  for await (const { count } of t.scan()) sum += count;
  expect(sum).toBe(ids.length);
});

test('a fenced delete of a prefix removes more keys than one transaction may', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)]);
  const count = TXN_DELETED_KEYS_MAX + 10_000;
  for (let from = 0; from < count; from += 10_000)
    await client
      .txn()
      .do(...Array.from({ length: 10_000 }, (_, at) => op.put(`k/${from + at}`, '')))
      .commit();
  const { fence } = await client.locks.mutex('lock').lock();
  await expect(client.kv.deleteRange({ prefix: 'k/' }, { fence })).rejects.toThrow('inParts');
  expect(await client.kv.deletePrefix('k/', { fence })).toEqual({ deleted: count });
});

test('a failed index raises an alarm until it is ready, and warns no writer', async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)]);
  const warnings = captureWarnings();
  const alarms = async (): Promise<unknown> =>
    (await client.status(cluster.address(1))).alarms.filter(({ code }) => code === 'INDEX_FAILED');
  const old = client.collection(plainTickets);
  await fill(old, 1);
  await old.insert(ticket(0, { id: 'twin' }));
  await expect(client.collection(tickets).ready()).rejects.toMatchObject({ code: 'INDEX_FAILED' });
  await old.insert(ticket(1));
  expect([await alarms(), warnings]).toMatchObject([
    [{ message: expect.stringContaining('byEmail of "tickets"') }],
    [],
  ]);
  await client.collection(tickets).update('t1', { status: 'done' });
  await old.delete('twin');
  await client.collection(tickets).ready();
  expect(await alarms()).toEqual([]);
});
