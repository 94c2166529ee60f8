import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { expect, onTestFinished, test } from 'vitest';
import { GATEWAY_GUIDE } from '../../../cli/commands/apps/gateway/gateway-guide.ts';
import type { DashboardLimits } from '../../../src/apps/dashboard/dashboard-limits.ts';
import { serveDashboard } from '../../../src/apps/dashboard/serve-dashboard.ts';
import { connect, type Client } from '../../../src/client/client.ts';
import { GuardedCluster, headersOf, tokenOf } from '../../node/guarded-cluster.ts';
import { store } from '../../sql/documents.ts';
import { until } from '../../support/until.ts';

const ENDLESS = 'SELECT sum(range) FROM range(1e15::BIGINT)';

async function start(limits: Partial<DashboardLimits>) {
  const guarded = await GuardedCluster.start(1, {
    reader: [{ machine: 'kvorum-collection', may: 'read', from: 'notes', to: 'notes\0' }],
  });
  const address = guarded.cluster.address(1);
  const root = connect(address, { token: tokenOf('root') });
  for (const name of ['notes', 'secrets'])
    await store(root, name, [{ id: 1, text: '<b>' }, { id: 2 }, { id: 3 }]);
  const { url, close } = await serveDashboard({
    connect: (access) => connect(address, access),
    guide: GATEWAY_GUIDE,
    signals: false,
    limits,
  });
  onTestFinished(() => close().then(() => guarded[Symbol.asyncDispose]()));
  onTestFinished(() => root.close());
  const own = {
    'content-type': 'application/json',
    'x-kvorum-act': '1',
    origin: new URL(url).origin,
    ...headersOf('reader'),
  };
  const post = (statement: unknown, headers = {}, signal: AbortSignal | null = null): Promise<Response> =>
    fetch(new URL('sql', url), {
      method: 'POST',
      headers: { ...own, ...headers },
      body: JSON.stringify({ statement }),
      signal,
    });
  const last = async (statement: string, headers = {}) =>
    JSON.parse((await (await post(statement, headers)).text()).trim().split('\n').at(-1)!);
  /** Counts the notes, and reports whether that loaded them. */
  const count = async (user = 'reader') => {
    const text = await (await post('SELECT count(*) FROM notes', headersOf(user))).text();
    return [
      /"text":"(\d+)"|DENIED/.exec(text)?.findLast(Boolean),
      text.includes('"progress"') ? 'loaded' : 'kept',
    ].join(' ');
  };
  return { post, last, count, root };
}

test("a statement runs with its user's permissions, on a copy of its own", async () => {
  const { post, last } = await start({ sqlRowsMax: 2 });
  expect(await last('FROM secrets', headersOf('root'))).toMatchObject({ kind: 'result' });
  expect(await last('FROM secrets')).toMatchObject({
    kind: 'failure',
    text: expect.stringContaining('DENIED'),
  });
  expect(await last("FROM query_table('secrets')")).toMatchObject({ kind: 'failure' });
  expect(await last('FROM notes ORDER BY id')).toMatchObject({
    columns: ['id', 'text'],
    rows: [
      [
        { text: '1', type: 'number' },
        { text: '<b>', type: 'text' },
      ],
      [
        { text: '2', type: 'number' },
        { text: 'NULL', type: 'null' },
      ],
    ],
    isTruncated: true,
  });
  const refused = [
    post('SELECT 1', { origin: 'http://other.example' }),
    post('SELECT 1', { authorization: '' }),
    post(1),
  ];
  expect((await Promise.all(refused)).map(({ status }) => status)).toEqual([403, 401, 400]);
});

test('statements are limited in number and memory, and a cancelled one frees its slot', async () => {
  const { post, last } = await start({ sqlStatementsMax: 1, sqlMemoryBytesMax: 64 * 2 ** 20 });
  const stop = new AbortController();
  await post(ENDLESS, {}, stop.signal);
  expect((await post('SELECT 1')).status).toBe(503);
  stop.abort();
  await until('the slot to be free', async () =>
    (await (await post('SELECT 1')).text()).includes('"result"'),
  );
  for (const statement of ['SELECT list(range) FROM range(1e9::BIGINT)', "SELECT repeat('x', 1500000000)"])
    expect(await last(statement)).toMatchObject({ kind: 'failure', text: expect.stringContaining('64 MiB') });
});

test('a statement stops at the time limit', async () => {
  const { last } = await start({ sqlTimeoutMs: 500 });
  expect(await last(ENDLESS)).toMatchObject({
    kind: 'failure',
    text: expect.stringContaining('longer than 0.5 s'),
  });
});

test('a copy is refreshed for each statement, yields to another user, and ends with an erasure or a refusal', async () => {
  const { count, last, root } = await start({ sqlStatementsMax: 1, idleMs: 600_000, pollMs: 600_000 });
  expect(await count()).toBe('3 loaded');
  await store(root, 'notes', [{ id: 4 }]);
  await last('SELECT mistyped FROM notes');
  expect([await count(), await count('root')]).toEqual(['4 kept', '4 loaded']);
  await last('FROM secrets', headersOf('root'));
  await root.collections.drop('secrets');
  expect([await count('root'), await count()]).toEqual(['4 loaded', '4 loaded']);
  await last('FROM secrets');
  expect(await count()).toBe('4 loaded');
  await root.past.erase();
  expect(await count()).toBe('4 loaded');
});

test.each([
  ['a sign-out', 1, () => Promise.resolve()],
  ['an erasure', 600_000, (root: Client) => root.past.erase()],
  ['the loss of a permission', 600_000, (root: Client) => root.auth.setRole('reader', {})],
])('the process of an idle copy exits after %s', async (_, idleMs, cause) => {
  const { count, root } = await start({ idleMs, pollMs: 100 });
  const children: ChildProcess[] = [];
  const onChild = (message: unknown): void =>
    void children.push((message as { process: ChildProcess }).process);
  subscribe('child_process', onChild);
  onTestFinished(() => void unsubscribe('child_process', onChild));
  expect(await count()).toBe('3 loaded');
  await cause(root);
  await until('the process to exit', () => children.some(({ signalCode }) => signalCode === 'SIGKILL'));
});
