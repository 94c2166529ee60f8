import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { InProcessCluster } from '../in-process-cluster.ts';

/** More puts than a cluster can commit in one turn of the event loop, which it shares with the clients. */
const PUTS_PER_TURN = 1_000;
/** Number of puts that must succeed although they started after the first rejection. */
const SUSTAINED_PUTS = 1_000;
const VALUE = 'x'.repeat(1_000);

function isRejection(outcome: unknown): boolean {
  return outcome instanceof StoreError && outcome.outcome === 'not-applied';
}

/**
 * Open-loop load: starts puts whether or not earlier ones have finished, until the overloaded cluster has acknowledged
 * `SUSTAINED_PUTS`. The load is paced by turns, so it overloads a host of any speed. Returns the outcomes by key.
 */
async function overload(clients: readonly Client[]): Promise<ReadonlyMap<string, unknown>> {
  const outcomes = new Map<string, unknown>();
  const calls: Promise<void>[] = [];
  const progress = { isOverloaded: false, sustained: 0 };
  const put = async (client: Client, key: string): Promise<void> => {
    const { isOverloaded } = progress;
    const outcome = await client.kv.put(key, VALUE).then(
      () => 'acknowledged',
      (error: unknown) => error,
    );
    outcomes.set(key, outcome);
    if (isRejection(outcome)) progress.isOverloaded = true;
    if (isOverloaded && outcome === 'acknowledged') progress.sustained++;
  };
  while (progress.sustained < SUSTAINED_PUTS) {
    for (let count = 0; count < PUTS_PER_TURN; count++)
      calls.push(put(clients[count % clients.length]!, `over/${calls.length}`));
    await nextTurn();
  }
  await Promise.all(calls);
  return outcomes;
}

test('under overload a cluster keeps committing, and rejected commands have no effect', async () => {
  await using cluster = await InProcessCluster.start(3);
  await cluster.leader();
  const endpoints = cluster.members.map(({ address }) => address);
  await using hasty = connect(endpoints, { timeoutMs: 300 });
  await using patient = connect(endpoints, { timeoutMs: 60_000 });
  const clients = [patient, patient, hasty];
  await Promise.all(clients.map((client) => client.ready({ timeoutMs: 60_000 })));

  const outcomes = await overload(clients);

  const stored = new Set<string>();
  for await (const { key } of patient.kv.scan({ prefix: 'over/' }, { keysOnly: true })) stored.add(key);
  const acknowledged = [...outcomes].filter(([, outcome]) => outcome === 'acknowledged');
  expect(acknowledged.filter(([key]) => !stored.has(key))).toEqual([]);
  expect(acknowledged.length).toBeGreaterThanOrEqual(SUSTAINED_PUTS);
  const refused = [...outcomes].filter(([, outcome]) => isRejection(outcome));
  expect(refused.length).toBeGreaterThan(0);
  expect(refused.filter(([key]) => stored.has(key))).toEqual([]);
  // The cluster has recovered.
  await patient.kv.put('after', VALUE);
});
