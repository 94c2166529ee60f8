import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import { cases } from '../../support/cases.ts';
import { setUp } from '../fixture.ts';

const TTL_MS = 600_000;
const INSTANCE = { service: 's', id: 'a', address: '10.0.0.1', port: 80, ttlMs: TTL_MS };

/** Ways to make the client's next calls wait. */
const DELAYS = {
  none: () => undefined,
  burst: (client: Client) => Promise.all(Array.from({ length: 1_500 }, () => client.kv.put('k', ''))),
  watch: (client: Client) => void client.watch({ key: 'w' }),
};

const CALLS = {
  grant: ({ leases }: Client, id: number) =>
    leases.grant({ id: BigInt(id), ttlMs: TTL_MS }).then(Boolean, () => false),
  keepAlive: ({ leases }: Client, id: number) => leases.keepAlive(BigInt(id), { timeoutMs: TTL_MS }),
  revoke: ({ leases }: Client, id: number) => leases.revoke(BigInt(id)),
  register: async ({ registry }: Client, id: number) =>
    (await registry.registerOnce({ ...INSTANCE, service: `s${id}` })).replaced,
  heartbeat: ({ registry }: Client, id: number) => registry.heartbeat(`s${id}`, 'a'),
  fail: ({ registry }: Client, id: number) => registry.heartbeat(`s${id}`, 'a', { status: 'critical' }),
  deregister: ({ registry }: Client, id: number) => registry.deregister(`s${id}`, 'a'),
};

test('calls about one lease or instance give the same results whether or not each is awaited', async () => {
  const { client } = await setUp(1);
  const delays = fc.constantFrom(...(Object.keys(DELAYS) as (keyof typeof DELAYS)[]));
  const programs = fc.array(fc.constantFrom(...(Object.keys(CALLS) as (keyof typeof CALLS)[])));
  let id = 0;
  await fc.assert(
    fc.property(delays, programs, async (delay, program) => {
      id += 2;
      const expected = [];
      for (const name of program) expected.push(await CALLS[name](client, id));
      const delayed = DELAYS[delay](client);
      const results = await Promise.all(program.map((name) => CALLS[name](client, id + 1)));
      await delayed;
      expect(results).toEqual(expected);
    }),
    { numRuns: cases(180) },
  );
});

test.for(['burst', 'watch'] as const)(
  'behind a %s, the last extension of a message applies last',
  async (delay) => {
    const { client } = await setUp(1);
    const queue = client.queue('q');
    await queue.send('work');
    const [message] = await queue.receive();
    const completed: number[] = [];
    const extend = (finishMs: number, options = {}) =>
      message!.extend(finishMs, options).then(() => completed.push(finishMs));
    await Promise.all([
      DELAYS[delay](client),
      extend(60_000, { progress: 'half' }),
      extend(TTL_MS),
      extend(60_000),
    ]);
    expect(completed).toEqual([60_000, TTL_MS, 60_000]);
  },
);

test.for(['acknowledge', 'giveBack'] as const)('an extension does not overtake %s', async (release) => {
  const { client } = await setUp(1);
  await client.queue('q').send('work');
  const [message] = await client.queue('q').receive();
  const [, ...results] = await Promise.all([
    DELAYS.burst(client),
    message![release](),
    message!.extend(TTL_MS),
  ]);
  expect(results).toEqual([true, false]);
});

test('a report does not overtake an earlier status', async () => {
  const { client } = await setUp(1);
  await Promise.all([
    client.registry.register(INSTANCE).then((registration) => registration.report('passing')),
    ...Array.from({ length: 10_000 }, () => client.kv.put('k', '')),
    client.registry.heartbeat('s', 'a', { status: 'draining' }),
  ]);
  expect(await client.registry.lookup('s')).toMatchObject([{ status: 'passing' }]);
});

test('a report does not overtake an earlier automatic heartbeat', async () => {
  const { registry } = (await setUp(1, { inFlightMax: 1 })).client;
  const registrations = await Promise.all(
    Array.from('abcdefgh', (id) => registry.register({ ...INSTANCE, id })),
  );
  await Promise.all([
    ...registrations.map((each) => each.sendHeartbeat()),
    registrations.at(-1)!.report('critical'),
  ]);
  expect((await registry.lookup('s')).at(-1)).toMatchObject({ id: 'h', status: 'critical' });
});

test('a pending report does not register a closed instance again', async () => {
  const { registry } = (await setUp(1)).client;
  const registration = await registry.register(INSTANCE);
  await registry.deregister('s', 'a');
  await Promise.all([registration.report('draining'), registration.close()]);
  expect(await registry.lookup('s')).toEqual([]);
});

test('a renewal still overtakes calls about other leases, and progress with the same timeout', async () => {
  const { cluster, client } = await setUp(1);
  await client.leases.grant({ id: 1n, ttlMs: TTL_MS });
  await client.queue('q').send('work');
  const [message] = await client.queue('q').receive();
  cluster.fault = (frame) => (frame.kind === 'watch' ? 'TOO_BUSY' : undefined);
  const watch = client.watch({ key: 'w' });
  const waiting = [
    client.leases.revoke(2n),
    client.leases.keepAlive(2n),
    message!.extend(TTL_MS, { progress: 'half' }),
  ];
  expect(await client.leases.keepAlive(1n)).toBe(TTL_MS);
  expect(await message!.extend(TTL_MS)).toBe(true);
  await Promise.all([watch.return(), ...waiting]);
});

test.for([
  ['grant', 'keepAlive'],
  ['register', 'heartbeat'],
  ['register', 'fail'],
] as const)(
  'once %s has completed, %s overtakes again, although an earlier one still waits',
  async ([create, renew]) => {
    const { cluster, client } = await setUp(1);
    const created = CALLS[create](client, 1);
    const burst = Array.from({ length: 10_000 }, () => client.kv.put('k', ''));
    const earlier = CALLS[renew](client, 1);
    await created;
    await CALLS[renew](client, 1);
    expect(cluster.version('k')).toBeLessThan(burst.length);
    await Promise.all([earlier, ...burst]);
  },
);
