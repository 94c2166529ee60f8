import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import type { CallOptions } from '../../../src/client/options.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { ticket, tickets } from '../collection/fixture.ts';
import { clientOf, setUp } from '../fixture.ts';

const CALLS: Record<string, (client: Client, options: CallOptions) => Promise<unknown>> = {
  put: ({ kv }, options) => kv.put('a', '1', options),
  get: ({ kv }, options) => kv.get('a', options),
  grant: ({ leases }, options) => leases.grant({ ttlMs: 10_000, ...options }),
  tryLock: ({ locks }, options) => locks.mutex('a').tryLock(options),
  send: (client, options) => client.job(defineJob('a')).send({}, options),
  insert: (client, options) => client.collection(tickets).insert(ticket(1), options),
  transact: (client, options) => client.transact((tx) => tx.get('a'), options),
};
/** These have no timeout, or do not use the queue. */
const WAITS: typeof CALLS = {
  lock: ({ locks }, options) => locks.mutex('a').lock(options),
  watch: (client, options) => client.watch({ key: 'a', ...options }).next(),
  receive: (client, options) => client.queue('a').receive(options),
};

/** Returns the calls that do not fail with a retryable error, or do so before the event loop has turned. */
async function findFreezes(client: Client, options: CallOptions, calls = CALLS) {
  const found: string[] = [];
  for (const [name, call] of Object.entries(calls))
    for (let attempt = 0; attempt < 2; attempt++) {
      const turn = { isFinished: false };
      setImmediate(() => (turn.isFinished = true));
      setTimeout(() => (turn.isFinished = true));
      const error = await call(client, options).then(
        () => undefined,
        (thrown: StoreError) => thrown,
      );
      if (error?.retryable !== true || !turn.isFinished) found.push(`${name}: ${error?.code}`);
    }
  await new Promise((resolve) => setTimeout(resolve));
  return found;
}

test.each(['cluster', 'memory'])(
  'retrying an aborted call or a closed client of a %s lets the event loop run',
  async (kind) => {
    const client = kind === 'memory' ? memoryStore() : (await setUp(1)).client;
    expect(await findFreezes(client, { signal: AbortSignal.abort() }, { ...CALLS, ...WAITS })).toEqual([]);
    await client.close();
    expect(await findFreezes(client, {}, { ...CALLS, ...WAITS })).toEqual([]);
  },
);

test('retrying without any time, or with a full queue, lets the event loop run', async () => {
  const { cluster, client } = await setUp(1);
  await client.kv.put('a', '1');
  const { tryLock: _, ...timed } = CALLS;
  expect(await findFreezes(client, { timeoutMs: 0 }, timed)).toEqual([]);
  await cluster.node(1).stop();
  const full = clientOf(cluster.endpoints, { queueMax: 1 });
  full.kv.get('a').catch(() => undefined);
  expect(await findFreezes(full, {})).toEqual([]);
});
