import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { ShopSessionCache } from '../../../src/client/shop/shop-session-cache.ts';
import { DAY_MS, MINUTE_MS } from '../../../src/lib/base/time-units.ts';
import { MemoryChannel } from '../../../src/testing/memory/memory-channel.ts';
import { cases } from '../../support/cases.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';

const SESSION_DAYS = 30;

async function logIn() {
  const channel = new MemoryChannel({ time: 'virtual' });
  const client = new Client({}, channel);
  onTestFinished(() => client.close());
  const { users } = client.shop;
  const ada = { name: 'ada', password: 'correct horse' };
  await users.register({ ...ada, email: 'ada@example.org' });
  const { token, user } = (await users.startSession(ada))!;
  /** Moves only the wall clock. */
  const jump = (days: number): void => {
    channel.cluster.clock.advance(days * DAY_MS);
    channel.cluster.clock.start(-days * DAY_MS);
  };
  return { channel, client, users, token, userId: user.userId, jump };
}

const step = fc.record({
  runDays: fc.constantFrom(0, 0, 7),
  jumpDays: fc.constantFrom(-30, 0, 15, 30),
  renews: fc.boolean(),
});

test.each(await fc.sample(fc.tuple(fc.array(step, { minLength: 12 })), { numRuns: cases(12) }))(
  'a session works until either clock reaches its expiry: program %#',
  async (steps) => {
    const { channel, client, users, token, userId, jump } = await logIn();
    let age = { logDays: 0, wallDays: 0 };
    for (const { runDays, jumpDays, renews } of steps) {
      channel.cluster.clock.advance(runDays * DAY_MS);
      await client.kv.put('entry', '');
      jump(jumpDays);
      age = { logDays: age.logDays + runDays, wallDays: age.wallDays + runDays + jumpDays };
      const works = Math.max(age.logDays, age.wallDays) < SESSION_DAYS;
      expect((await users.session(token)) !== undefined).toBe(works);
      expect(await users.sessions(userId)).toHaveLength(Number(age.logDays < SESSION_DAYS));
      if (!renews) continue;
      expect((await users.renewSession(token)).kind).toBe(works ? 'session' : 'refused');
      if (works) age = { logDays: 0, wallDays: 0 };
    }
  },
);

test.each(['right', 'behind'])(
  'a cache drops an expired session if the clock of its host is %s',
  async (hostClock) => {
    using clock = StoppedClock.ofClients();
    const { channel, client, token, jump } = await logIn();
    const cache = new ShopSessionCache(client, 10);
    onTestFinished(() => cache.close());
    await until(
      'a cached session',
      async () => (await cache.find(token, {})) === (await cache.find(token, {})),
    );
    jump(SESSION_DAYS);
    if (hostClock === 'behind') {
      Object.assign(channel, { clock: undefined });
      clock.advance(MINUTE_MS);
    }
    expect(await cache.find(token, {})).toBeUndefined();
  },
);
