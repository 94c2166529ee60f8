/** The rule: an undo puts back what the window changed, except for items whose current value does not come from the window. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { Client } from '../../../../../src/client/client.ts';
import { defineCollection } from '../../../../../src/index.ts';
import { BackupsClient } from '../../../../../src/operations/backup/backups-client.ts';
import { plainTickets, ticket, tickets } from '../../../../client/collection/fixture.ts';
import { openCluster } from '../../../../operations/backup/scheduler-fixture.ts';
import { Shipping } from '../../../../operations/backup/shipping.ts';
import { cases } from '../../../../support/cases.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { type Ended, run } from '../../../run-cli.ts';

async function open() {
  const { cluster, client } = await openCluster(1);
  const shipping = new Shipping(client, temporaryDirectory());
  await shipping.based(1);
  const kvorum = (...words: readonly (string | number)[]): Promise<Ended> =>
    run(words.map(String), { endpoints: [cluster.address(1)] });
  const revision = async (): Promise<number> => (await client.kv.put('other', '')).revision;
  /** Runs the writes of a mistake, and returns the flags of their window. */
  const windowOf = async (mistake: () => Promise<unknown>): Promise<readonly string[]> => {
    const first = await revision();
    await mistake();
    return ['--revisions', `${first}-${await revision()}`];
  };
  return {
    client,
    shipping,
    kvorum,
    windowOf,
    undo: (...words: readonly string[]) => kvorum('backup', 'undo', ...words),
  };
}

const countsOf = ({ stdout }: Ended): unknown => JSON.parse(stdout.trimEnd().split('\n').at(-1) ?? '');

type Write = readonly [key: number, value: number | undefined];
const writes = fc.array(fc.tuple(fc.nat(4), fc.option(fc.nat(2), { nil: undefined, freq: 2 })), {
  maxLength: 8,
});

/** The same five items as keys or as documents. */
function itemsOf(client: Client, kind: 'prefix' | 'collection') {
  const documents = client.collection(plainTickets);
  return {
    flags: kind === 'prefix' ? ['--prefix', 'ü/'] : ['--collection', 'tickets'],
    write: ([key, value]: Write): Promise<unknown> => {
      if (kind === 'prefix')
        return value === undefined ? client.kv.delete(`ü/${key}`) : client.kv.put(`ü/${key}`, String(value));
      return value === undefined
        ? documents.delete(`t${key}`)
        : documents.upsert(ticket(key, { email: String(value) }));
    },
    read: async (key: number): Promise<number | undefined> => {
      const text =
        kind === 'prefix'
          ? (await client.kv.get(`ü/${key}`))?.text()
          : (await documents.get(`t${key}`))?.email;
      return text === undefined ? undefined : Number(text);
    },
  };
}

test.each(['prefix', 'collection'] as const)(
  'an undo of a %s follows the rule, and a second one changes nothing',
  { timeout: 600_000 },
  async (kind) => {
    const { client, windowOf, undo } = await open();
    const items = itemsOf(client, kind);
    const model: (number | undefined)[] = Array.from({ length: 5 });
    // The first document creates its collection. Until then, the name is refused like a misspelt one.
    let exists = kind === 'prefix';
    const apply = async (list: readonly Write[]): Promise<void> => {
      for (const [key, value] of list) {
        await items.write([key, value]);
        model[key] = value;
        exists ||= value !== undefined;
      }
    };
    const property = fc.property(writes, writes, writes, writes, async (before, mistake, later, last) => {
      await apply(before);
      const earlier = [...model];
      const window = await windowOf(() => apply(mistake));
      const left = [...model];
      const isFromWindow = (key: number): boolean =>
        model[key] === left[key] ||
        mistake.some((write) => write[0] === key && write[1] !== undefined && write[1] === model[key]);
      for (const between of [later, last, []]) {
        await apply(between);
        for (const key of model.keys()) if (isFromWindow(key)) model[key] = earlier[key];
        expect(await undo(...items.flags, ...window, '--yes')).toMatchObject(
          exists ? { status: 0 } : { status: 1, stderr: expect.stringContaining('COLLECTION_UNKNOWN') },
        );
        expect(await Promise.all([...model.keys()].map(items.read))).toEqual(model);
      }
    });
    const onlyDeletion: Write[] = [[4, undefined]];
    await fc.assert(property, { numRuns: 1 + cases(24), examples: [[[], onlyDeletion, [], []]] });
  },
);

test('an undo previews, reports duplicates, keeps TTLs, and completes in a second run', async () => {
  const { client, kvorum, undo } = await open();
  await client.auth.setMode('observe');
  const documents = client.collection(tickets);
  await Promise.all([0, 1, 2, 3, 4].map((number) => documents.insert(ticket(number))));
  await documents.insert(ticket(5), { ttlMs: 3_600_000 });
  const since = Date.now() + 2;
  await until('the start of the window', () => Date.now() > since);
  await Promise.all([0, 1, 2, 5].map((number) => documents.delete(`t${number}`)));
  // The restored document needs the address that this one has to give up.
  await documents.update('t3', { email: '0@example.com' });
  await documents.insert(ticket(6));
  const last = Date.now() + (Date.now() % 1_000 === 999 ? 2 : 1);
  await until('the end of the window', () => Date.now() > last);
  await documents.insert(ticket(7, { email: '1@example.com' }));
  await documents.insert(ticket(2, { email: 'new' }));
  const flags = [
    '--collection',
    'tickets',
    '--since',
    new Date(since).toISOString(),
    '--until',
    new Date(last).toISOString(),
  ];

  expect((await kvorum('audit', '--summary')).stdout).toMatch(
    /Z +\d+-\d+ .* kvorum-collection delete tickets\/\* +\d$/m,
  );
  const preview = await undo(...flags);
  expect(preview.stderr).toContain('Jobs, queues and workflows are not undone');
  expect(preview).toMatchObject({ status: 2, stdout: expect.stringMatching(/^restore +3 .* t0, t1, t5$/m) });
  expect(countsOf(await undo(...flags, '--only-deletions', '--dry-run', '--json'))).toMatchObject({
    restored: 3,
    reverted: 0,
    removed: 0,
  });
  const first = await undo(...flags, '--yes', '--json');
  expect(first).toMatchObject({
    status: 6,
    stdout: expect.stringMatching(/"refused","key":"t1","reason":".*email/),
  });
  expect(countsOf(first)).toMatchObject({
    restored: 2,
    reverted: 1,
    removed: 1,
    changedSince: 1,
    refused: 1,
  });
  await documents.delete('t7');
  expect(countsOf(await undo(...flags, '--yes', '--json'))).toMatchObject({
    restored: 1,
    unchanged: 4,
    refused: 0,
  });
  const all = await Promise.all([0, 1, 2, 3, 4, 5, 6].map((number) => documents.get(`t${number}`)));
  expect(all).toEqual([
    ticket(0),
    ticket(1),
    ticket(2, { email: 'new' }),
    ticket(3),
    ticket(4),
    ticket(5),
    undefined,
  ]);
});

test('an undo keeps the expiry time of keys, and skips expired and leased ones', async () => {
  const { client, kvorum, windowOf, undo } = await open();
  await using lease = await client.leases.grant({ ttlMs: 600_000 });
  await client.kv.put('s/leased', '', { lease });
  await client.kv.put('s/long', '', { ttlMs: 3_600_000 });
  const window = await windowOf(async () => {
    await client.kv.deletePrefix('s/');
  });
  expect(countsOf(await undo('--prefix', 's/', ...window, '--yes', '--json'))).toMatchObject({
    restored: 1,
    leased: 1,
  });
  const { leftMs } = JSON.parse((await kvorum('ttl', 's/long', '--json')).stdout) as { leftMs: number };
  expect(leftMs).toBeLessThan(3_600_000);
  const { revision } = await client.kv.put('e/short', '', { ttlMs: 1_000 });
  await until('the expiry', async () => (await client.kv.get('e/short')) === undefined);
  const after = `${revision + 1}-${(await client.kv.put('other', '')).revision}`;
  expect(countsOf(await undo('--prefix', 'e/', '--revisions', after, '--yes', '--json'))).toMatchObject({
    expired: 1,
  });
});

test('an undo restores a dropped collection with its indexes, but only explicitly across an erasure', async () => {
  const { client, windowOf, undo } = await open();
  const documents = client.collection(tickets);
  await Promise.all([0, 1].map((number) => documents.insert(ticket(number))));
  const flags = [
    '--collection',
    'tickets',
    ...(await windowOf(() => client.collections.drop('tickets'))),
    '--yes',
  ];
  await client.past.erase();
  await until('the erasure', async () => (await client.past.erasures()).erasures[0]);
  expect(await undo(...flags)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('--restore-erased'),
  });
  expect(await undo(...flags, '--restore-erased')).toMatchObject({ status: 0 });
  expect((await documents.query('byEmail')).documents).toEqual([ticket(0), ticket(1)]);
});

test.each(['prefix', 'collection'] as const)(
  '--only-deletions restores the items of a %s as they were when they were deleted',
  async (kind) => {
    const { client, windowOf, undo } = await open();
    const { flags, write, read } = itemsOf(client, kind);
    for (const key of [0, 2, 3]) await write([key, 1]);
    const window = await windowOf(async () => {
      for (const key of [0, 1, 3, 4]) await write([key, 2]);
      for (const key of [0, 1, 2]) await write([key, undefined]);
    });
    expect(await undo(...flags, ...window, '--only-deletions', '--yes')).toMatchObject({ status: 0 });
    expect(await Promise.all([0, 1, 2, 3, 4].map(read))).toEqual([2, 2, 1, 2, 2]);
  },
);

test('an undo reports the keys that a quota refuses, and restores the others', async () => {
  const { client, windowOf, undo } = await open();
  for (const key of ['q/a/1', 'q/a/2', 'q/b']) await client.kv.put(key, '');
  const flags = [
    '--prefix',
    'q/',
    ...(await windowOf(() => client.kv.deletePrefix('q/'))),
    '--yes',
    '--json',
  ];
  await client.quotas.set('q/a/', { keysMax: 1 });
  const first = await undo(...flags);
  expect(first).toMatchObject({ status: 6, stdout: expect.stringMatching(/"refused".*quota/) });
  expect(countsOf(first)).toMatchObject({ restored: 2, refused: 1 });
});

test.each(['prefix', 'collection'] as const)(
  'a TTL that the window set on a %s is undone, before and after it expires',
  async (kind) => {
    const { client, windowOf, undo } = await open();
    const { flags, write, read } = itemsOf(client, kind);
    for (const key of [0, 1]) await write([key, 1]);
    const expire = (key: number, ttlMs: number): Promise<unknown> =>
      kind === 'prefix'
        ? client.kv.put(`ü/${key}`, '1', { ttlMs })
        : client.collection(plainTickets).upsert(ticket(key, { email: '1' }), { ttlMs });
    const window = await windowOf(() => Promise.all([expire(0, 1_000), expire(1, 3_600_000)]));
    await until('the expiry', async () => (await read(0)) === undefined);
    expect(countsOf(await undo(...flags, ...window, '--yes', '--json'))).toMatchObject({
      restored: 1,
      reverted: 1,
    });
    expect(countsOf(await undo(...flags, ...window, '--yes', '--json'))).toMatchObject({ unchanged: 2 });
  },
);

test('an undo reverts increments, and takes the order of fields for no change', async () => {
  const { client, windowOf, undo } = await open();
  const counters = client.collection(defineCollection('counters', { schema: z.any(), key: 'id' }));
  await counters.insert({ id: 1, n: 0 });
  await counters.insert({ id: 2, n: 0 }, { ttlMs: 3_600_000 });
  await counters.insert({ id: 3, n: 0 });
  const incrementAll = () => Promise.all([1, 2, 3].map((id) => counters.increment(id, 'n')));
  await incrementAll();
  const window = await windowOf(incrementAll);
  await counters.upsert({ n: 2, id: 3 }, { replace: true });
  expect(await undo('--collection', 'counters', ...window, '--yes')).toMatchObject({ status: 0 });
  expect(await counters.getMany([1, 2, 3])).toEqual([1, 2, 3].map((id) => ({ id, n: 1 })));
});

test('an undo of a drop fills the collection as it is now defined, and says truly why it writes nothing', async () => {
  const { client, windowOf, undo } = await open();
  const schema = z.object({ id: z.number(), a: z.number(), b: z.number() });
  const orders = (on: 'a' | 'b') =>
    client.collection(defineCollection('orders', { schema, key: 'id', indexes: { by: { on: [on] } } }));
  await orders('a').insert({ id: 1, a: 2, b: 3 });
  const window = await windowOf(() => client.collections.drop('orders').then(() => orders('b').ready()));
  const flags = ['--collection', 'orders', '--yes'];
  expect(await undo(...flags, ...window)).toMatchObject({ status: 0 });
  expect((await orders('b').query('by')).documents).toHaveLength(1);
  expect((await undo(...flags, ...window)).stderr).toContain('1 are as before it');
  expect((await undo(...flags, ...(await windowOf(() => Promise.resolve())))).stderr).toContain(
    'There is nothing to undo',
  );
  expect((await undo('--collection', 'oders', ...window)).stderr).toContain('COLLECTION_UNKNOWN');
});

test('an undo reports a gap inside its window, and needs no log after it', async () => {
  const { client, shipping, undo } = await open();
  await client.kv.put('k/a', 'good');
  const first = await shipping.put('k/a', 'bad');
  await shipping.stop();
  await new BackupsClient(client).endLog('main');
  await client.kv.put('k/b', 'not shipped');
  shipping.start();
  await shipping.based(2);
  const last = await shipping.put('k/c');
  expect(await undo('--prefix', 'k/', '--revisions', `${first}-${last}`, '--yes')).toMatchObject({
    status: 5,
    stderr: expect.stringContaining('has a gap after revision'),
  });
  expect((await undo('--prefix', 'k/', '--revisions', '1')).stderr).toContain(
    "before this cluster's oldest backup",
  );
  expect(await undo('--prefix', 'k/', '--revisions', `${first}`, '--yes')).toMatchObject({ status: 0 });
  expect((await client.kv.get('k/a'))?.text()).toBe('good');
});
