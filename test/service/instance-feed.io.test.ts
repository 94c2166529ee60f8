import { performance } from 'node:perf_hooks';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../src/client/client.ts';
import { ChangeCoalescer } from '../../src/service/registry/change-coalescer.ts';
import { InstanceFeed } from '../../src/service/registry/instance-feed.ts';
import { watchMultiplexerOf } from '../../src/service/registry/registry-watch-multiplexer.ts';
import { setUp } from '../client/fixture.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { captureWarnings } from '../support/capture-output.ts';
import { until } from '../support/until.ts';

const TIMEOUT_MS = 60_000;
const SERVICES = 140;
/** Watch limit: below the number of services, but above the number of services with a dedicated watch. */
const WATCHES = 130;

test('bursts of changes are coalesced, and slow updates leave time for other work', async () => {
  const takenMs: number[] = [];
  const changes = new ChangeCoalescer(() => {
    takenMs.push(performance.now());
    // Takes as long as the update of a very large service.
    while (performance.now() < (takenMs.at(-1) ?? 0) + 10);
  });
  const untilTaken = (count: number): Promise<unknown> =>
    until(`change ${count}`, () => takenMs.length === count);
  for (let count = 0; count < 1_000; count++) changes.note();
  expect(takenMs).toHaveLength(0);
  await untilTaken(1);
  for (let count = 0; count < 1_000; count++) changes.note();
  await untilTaken(2);
  expect((takenMs[1] ?? 0) - (takenMs[0] ?? 0)).toBeGreaterThan(100);
  changes.note();
  changes.close();
  changes.flush();
  expect(takenMs).toHaveLength(3);
});

test('a rollout causes one update for all the events that arrive before the update is due', async () => {
  const { registry } = (await setUp(1)).client;
  const register = (id: string): Promise<unknown> =>
    registry.registerOnce({ service: 'crowd', id, address: '127.0.0.1', port: 1 });
  const numbers = Array.from({ length: 100 }, (_, at) => at);
  await Promise.all(numbers.map((at) => register(`old-${at}`)));
  const updates: ReadonlySet<string>[] = [];
  const feed = new InstanceFeed(registry, 'crowd', (instances) =>
    updates.push(new Set(instances.map(({ id }) => id))),
  );
  onTestFinished(() => feed.close());
  await feed.started;
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  for (const at of numbers) {
    await register(`new-${at}`);
    await registry.deregister('crowd', `old-${at}`);
  }
  // The response follows the last event on the connection.
  await registry.lookup('crowd');
  vi.runOnlyPendingTimers();
  expect(updates).toEqual(['old', 'new'].map((age) => new Set(numbers.map((at) => `${age}-${at}`))));
});

test("a client can watch more services than a node's watch limit", async () => {
  const cluster = await InProcessCluster.start(1, { watchesPerConnectionMax: WATCHES });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const client = connect(cluster.address(1), { timeoutMs: TIMEOUT_MS });
  onTestFinished(() => client.close());
  const names = Array.from({ length: SERVICES }, (_, at) => `service-${at}`);
  const register = (id: string): Promise<unknown> =>
    Promise.all(
      names.map((service) => client.registry.registerOnce({ service, id, address: '127.0.0.1', port: 1 })),
    );
  await register('one');
  const known = new Map<string, string>();
  const feeds = names.map((name) => {
    const take = (instances: readonly { readonly id: string }[]): void =>
      void known.set(name, instances.map(({ id }) => id).join());
    return new InstanceFeed(client.registry, name, take);
  });
  onTestFinished(() => {
    for (const feed of feeds) feed.close();
  });
  await Promise.all(feeds.map(({ started }) => started));
  const untilAll = (ids: string): Promise<unknown> =>
    until(`${ids} everywhere`, () => names.every((name) => known.get(name) === ids));
  await untilAll('one');
  await register('two');
  await untilAll('one,two');
});

test('when a shared watch closes, all of its subscribers are notified', async () => {
  const cluster = await InProcessCluster.start(1);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const client = connect(cluster.address(1), { timeoutMs: TIMEOUT_MS });
  const multiplexer = watchMultiplexerOf(client.registry);
  const all = Array.from({ length: SERVICES }, (_, at) =>
    multiplexer.watch({ service: `service-${at}`, signal: new AbortController().signal }),
  );
  const last = all.at(-1)?.[Symbol.asyncIterator]();
  const event = last?.next();
  await client.registry.registerOnce({ service: 'service-139', id: 'one', address: '127.0.0.1', port: 1 });
  expect(await event).toMatchObject({ value: { kind: 'register', instance: { id: 'one' } } });
  const end = last?.next().catch((error: unknown) => error);
  await client.close();
  expect(await end).toMatchObject({ code: 'CLOSED' });
  await Promise.all(all.map((each) => each[Symbol.asyncDispose]()));
});

test('a feed warns once when its watch is denied, and follows the instances again afterwards', async () => {
  const { cluster, client } = await setUp(1);
  const warnings = captureWarnings();
  let count = 0;
  const feed = new InstanceFeed(client.registry, 'web', ({ length }) => (count = length));
  onTestFinished(() => feed.close());
  await feed.started;
  await until('the watch', () => cluster.node(1).watches === 1);
  cluster.node(1).endWatches('DENIED');
  await client.registry.registerOnce({ service: 'web', id: 'a', address: '127.0.0.1', port: 1 });
  await until('the instance', () => count === 1);
  expect(warnings).toMatchObject([{ code: 'KVORUM_REGISTRY_STALE' }]);
});
