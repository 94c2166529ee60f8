/** Collections on real nodes: across a failover, and in an erasure. */

import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { run } from '../../cli/run-cli.ts';
import { ticket, tickets } from '../../client/collection/fixture.ts';
import { filesHolding, markOf } from '../../support/files-holding.ts';
import { ProcessCluster } from './process-cluster.ts';

test('live queries continue across a killed leader, and an erasure leaves no deleted document in any file', async () => {
  await using cluster = await ProcessCluster.start(3);
  const { local, endpoints } = cluster;
  await using client = connect(endpoints, { timeoutMs: 90_000 });
  const collection = client.collection(tickets);
  await collection.ready();
  await using busy = collection.watch('byStatus', { equal: ['open'] });
  await using idle = collection.watch('byEmail', { equal: ['late@example.com'] });
  for (const live of [busy, idle]) expect((await live.next()).value).toMatchObject({ kind: 'ready' });
  const late = idle.next();
  const leader = await cluster.leader();
  const numbers = Array.from({ length: 20 }, (_, at) => at);
  const writing = Promise.all(
    numbers.map(async (number) => {
      await collection.insert(ticket(number));
      for (let at = 1; at <= 10; at++) await collection.upsert(ticket(number, { createdAt: new Date(at) }));
      await collection.upsert(ticket(number, { status: 'done' }));
    }),
  );
  const seen = new Map(numbers.map((number) => [`t${number}`, [] as unknown[]]));
  for (let count = 0; count < 12 * numbers.length; count++) {
    if (count === 25) await local.kill(leader);
    const { kind, key, document } = (await busy.next()).value;
    seen.get(key)?.push(kind === 'change' ? document.createdAt.getTime() : kind);
  }
  await writing;
  expect([...seen.values()]).toEqual(numbers.map(() => ['enter', 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 'leave']));
  await collection.insert(ticket(51, { email: 'late@example.com' }));
  for (const next of [late, busy.next()])
    expect((await next).value).toMatchObject({ kind: 'enter', key: 't51' });

  await local.start([leader]);
  const marks = [markOf('j'), markOf('q')];
  await collection.insert(ticket(50, { id: marks[0], email: marks[1], status: 'done' }));
  await collection.delete(markOf('j'));
  const holders = (): readonly string[] =>
    local.ids.flatMap((id) => filesHolding(local.directory.dataPath(id), marks));
  expect(holders()).not.toEqual([]);
  expect(await run(['erase', '--yes', '--wait', '90s', '--timeout', '90s'], { endpoints })).toMatchObject({
    status: 0,
  });
  expect(holders()).toEqual([]);
});
