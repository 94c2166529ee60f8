import { expect, test } from 'vitest';
import { z } from 'zod';
import { connect } from '../../src/client/client.ts';
import { defineCollection } from '../../src/client/collection/define-collection.ts';
import { sql } from '../../src/sql/sql.ts';
import { GuardedCluster, tokenOf } from '../node/guarded-cluster.ts';
import { cases } from '../support/cases.ts';
import { until } from '../support/until.ts';

const ACCOUNTS = 2_500;
const TOTAL = 2 * ACCOUNTS * 100;
const schema = z.object({ id: z.number(), balance: z.number() });
const [checking, savings, secrets] = ['checking', 'savings', 'secrets'].map((name) =>
  defineCollection(name, { schema, key: 'id' }),
);
const mayRead = (name: string) =>
  ({ machine: 'kvorum-collection', may: 'read', from: name, to: `${name}\0` }) as const;
const sum = (documents: Iterable<Readonly<Record<string, unknown>>>): number =>
  [...documents].reduce((total, { balance }) => total + Number(balance), 0);

test('beside transfers and through a failover, every SQL sum, snapshot and batch of changes balances', async () => {
  await using guarded = await GuardedCluster.start(3, { reader: [mayRead('checking'), mayRead('savings')] });
  const endpoints = guarded.cluster.members.map(({ address }) => address);
  const as = (user: string) =>
    connect(endpoints, { token: tokenOf(user), timeoutMs: 60_000, onConnection: () => undefined });
  await using root = as('root');
  await using reader = as('reader');
  const [from, to] = [root.collection(checking!), root.collection(savings!)];
  for (const each of [from, to])
    await each.insertMany(Array.from({ length: ACCOUNTS }, (_, id) => ({ id, balance: 100 })));
  await root.collection(secrets!).insert({ id: 1, balance: 1 });
  await expect(sql(reader, 'FROM checking, secrets')).rejects.toMatchObject({ code: 'DENIED' });
  await expect(reader.collections.changes(['checking', 'secrets']).next()).rejects.toMatchObject({
    code: 'DENIED',
  });

  const counts = { transfers: 0, sql: 0, scans: 0, batches: 0 };
  const stop = new AbortController();
  const repeat = async (name: keyof typeof counts, action: () => Promise<unknown>): Promise<void> => {
    for (; !stop.signal.aborted; counts[name]++) await action();
  };
  const transfer = (): Promise<unknown> => {
    const [one, other] = [(counts.transfers * 617) % ACCOUNTS, (counts.transfers * 1_201) % ACCOUNTS];
    // `checking` loses what `savings` gains. Within `savings`, 1 moves between pages, so its sum stays even.
    return root
      .txn()
      .do(
        from.op.increment(one, 'balance', -2),
        to.op.increment(other, 'balance', 2),
        to.op.increment(one, 'balance', -1),
        to.op.increment(ACCOUNTS - 1 - one, 'balance', 1),
      )
      .commit();
  };
  const query = async (): Promise<void> => {
    const { rows } = await sql(
      reader,
      'SELECT count(*) AS count, sum(balance) AS total FROM (FROM checking UNION ALL FROM savings)',
    );
    expect(rows).toEqual([{ count: 2 * ACCOUNTS, total: TOTAL }]);
  };
  const scan = async (): Promise<void> => {
    const found = [];
    for await (const each of reader.collection(savings!).scan('id', { snapshot: true })) found.push(each);
    expect([found.length, sum(found) % 2]).toEqual([ACCOUNTS, 0]);
  };
  const follow = async (): Promise<void> => {
    const copy = new Map<string, Readonly<Record<string, unknown>>>();
    for await (const { changes } of reader.collections.changes(['checking', 'savings'])) {
      for (const { collection, key, document } of changes) copy.set(`${collection}/${key}`, document!);
      expect(sum(copy.values())).toBe(TOTAL);
      if (stop.signal.aborted) return;
      counts.batches++;
    }
  };
  const progress = (): Promise<unknown> => {
    const before = Object.values(counts);
    return until({ what: 'more of each', timeoutMs: 120_000 }, () =>
      Object.values(counts).every((count, at) => count >= before[at]! + cases(24)),
    );
  };
  const failOver = async (): Promise<void> => {
    await progress();
    await guarded.cluster.stop(await guarded.cluster.leader());
    await progress();
    stop.abort();
    await transfer();
  };
  await Promise.all([
    repeat('transfers', transfer),
    repeat('sql', query),
    repeat('scans', scan),
    follow(),
    failOver(),
  ]).finally(() => stop.abort());
});
