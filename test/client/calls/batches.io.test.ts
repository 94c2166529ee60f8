import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { type Batch, unpackBatch } from '../../../src/core/machine/root/batch/batch-requests.ts';
import { isBatch } from '../../../src/core/machine/root/built-in-requests.ts';
import type { CommandFrame } from '../../../src/wire/client-frames.ts';
import type { ClientFrame } from '../../../src/wire/frames.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';
import { setUp } from '../fixture.ts';
import type { Fault, ScriptedCluster } from '../scripted-cluster.ts';

type BatchFrame = CommandFrame & { readonly body: Batch };

const KEYS = ['a', 'b', 'c'];

/** Starts a cluster whose leader has announced batches, and a client with an open session. */
async function setUpBatches(
  inFlightMax = 1_024,
  batchMax = 128,
  largeBatchMax?: number,
  getsMax?: number,
): Promise<{ readonly cluster: ScriptedCluster; readonly client: Client }> {
  const { cluster, client } = await setUp();
  await client.kv.put('first', '');
  cluster.node(1).reportLoad(inFlightMax, batchMax, largeBatchMax, getsMax);
  await client.kv.get('first');
  cluster.seen.length = 0;
  return { cluster, client };
}

const isBatchFrame = (frame: ClientFrame): frame is BatchFrame =>
  frame.kind === 'command' && isBatch(frame.machine, frame.body);

const batchesIn = ({ seen }: ScriptedCluster): readonly BatchFrame[] =>
  seen.map(({ frame }) => frame).filter(isBatchFrame);

/** Describes each request for keys that the nodes have received, such as `get a` or `put a, delete b`. */
function requestsIn({ seen }: ScriptedCluster): readonly string[] {
  return seen.flatMap(({ frame }) => {
    if ((frame.kind !== 'command' && frame.kind !== 'query') || frame.machine !== 'kv') return [];
    const bodies = isBatchFrame(frame) ? unpackBatch(frame.body) : [frame.body];
    return (bodies as { kind: string; key?: string; keys?: string[] }[])
      .map(({ kind, key, keys }) => `${kind} ${key ?? keys?.join(' ')}`)
      .join(', ');
  });
}

/** Injects the faults into the next batches, one each. */
function failBatches(cluster: ScriptedCluster, ...faults: Fault[]): void {
  cluster.fault = (frame) => (isBatchFrame(frame) ? faults.shift() : undefined);
}

const failureOf = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);

test('a caller may reuse its buffer as soon as a put has returned its promise', async () => {
  const { client } = await setUpBatches();
  const buffer = Buffer.alloc(1);
  await Promise.all(KEYS.map((key) => client.kv.put(key, buffer.fill(key))));
  const entries = await Promise.all(KEYS.map((key) => client.kv.get(key)));
  expect(entries.map((entry) => entry?.text())).toEqual(KEYS);
});

test('the writes of one turn share a command and a log index, and each has its own result', async () => {
  const { cluster, client } = await setUpBatches();
  const { revision } = cluster;
  const results = await Promise.all([
    client.kv.put('a', '1'),
    client.kv.put('ü', 'x'.repeat(2_000), { ttlMs: 60_000 }),
    client.kv.delete('nothing'),
    client.kv.put('a', '2'),
    failureOf(client.kv.put('b', '', { lease: 7n })),
    failureOf(client.kv.put('c', '', { ttlMs: -1 })),
    client.kv.delete('first'),
  ]);
  const { index } = results[0];
  expect(results).toMatchObject([
    { kind: 'put', index, revision: revision + 1, createRevision: revision + 1, version: 1 },
    { kind: 'put', index, revision: revision + 2 },
    { kind: 'deleted', index, revision: revision + 2, existed: false },
    { kind: 'put', index, revision: revision + 3, createRevision: revision + 1, version: 2 },
    { code: 'LEASE_GONE' },
    { code: 'BAD_REQUEST', outcome: 'not-applied', message: expect.stringContaining('put "c"') },
    { kind: 'deleted', index, revision: revision + 4, existed: true },
  ]);
  expect(requestsIn(cluster)).toHaveLength(1);
  expect(await client.kv.timeToLive('ü')).toMatchObject({ leftMs: 60_000 });
});

test('a large transaction of puts is sent as one atomic batch, and has the usual results', async () => {
  const { cluster, client } = await setUpBatches();
  const keys = ['first', ...Array.from({ length: 99 }, (_, at) => `ü/${at}`)];
  const txn = client
    .txn()
    .if('ü/0', 'missing')
    .do(...keys.map((key) => op.put(key, key)))
    .else(op.count({ prefix: 'ü/' }));
  const revision = cluster.revision + 1;
  const results = keys.map((_, at) => ({ kind: 'put', revision, version: at === 0 ? 2 : 1 }));
  expect(await txn.commit()).toMatchObject({ kind: 'success', revision, results });
  expect(cluster.seen.at(-1)?.frame).toMatchObject({ body: { success: [], puts: { count: 100 } } });
  expect(await txn.commit()).toMatchObject({ kind: 'failure', revision, results: [99] });
  expect((await client.kv.get('ü/98'))?.text()).toBe('ü/98');
});

test('calls are sent in the order in which they were made', async () => {
  const { cluster, client } = await setUpBatches();
  const { kv } = client;
  await Promise.all([
    ...['a', 'b'].map((key) => kv.put(key, '')),
    kv.get('a'),
    ...['c', 'd'].map((key) => kv.put(key, '')),
    kv.put('large', new Uint8Array(5_000)),
    kv.put('e', ''),
    kv.put('f', '', { previous: true }),
    kv.delete('g'),
    kv.put('h', ''),
    kv.get('h'),
  ]);
  expect(requestsIn(cluster)).toEqual([
    'put a, put b',
    'get a',
    'put c, put d',
    'put large',
    'put e',
    'put f',
    'delete g, put h',
    'get h',
  ]);
});

test('consecutive gets of one consistency share a batch, and keep their order among the other calls', async () => {
  const { cluster, client } = await setUpBatches(1_024, 128, 1_024, 5);
  const { kv } = client;
  const getAll = (keys: string, options?: object) => keys.split(' ').map((key) => kv.get(key, options));
  await Promise.all([
    ...['a', 'b'].map((key) => kv.put(key, '')),
    ...getAll('a b c d e a b'),
    ...getAll('f g', { consistency: 'lease' }),
    ...getAll('h i', { consistency: 'stale' }),
    ...getAll('j k', { consistency: 'stale', maxStaleMs: 5 }),
    ...getAll('l m', { revision: cluster.revision }),
    ...getAll('n'),
    kv.put('o', ''),
  ]);
  expect(requestsIn(cluster)).toEqual([
    'put a, put b',
    ...['a b c d e', 'a b', 'f g', 'h i', 'j k'].map((keys) => `gets ${keys}`),
    ...['l', 'm', 'n'].map((key) => `get ${key}`),
    'put o',
  ]);
});

test('each get of a batch has its own deadline, and is sent alone to a node that offers no batches', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUpBatches(1_024, 128, 1_024, 128);
  cluster.fault = (frame, node) => (frame.kind === 'query' && node === 1 ? 'ignore' : undefined);
  const hasty = failureOf(client.kv.get('a', { timeoutMs: 50 }));
  const patient = ['first', 'b'].map((key) => client.kv.get(key, { timeoutMs: 9_000 }));
  await until('the batch', () => requestsIn(cluster).length > 0);
  expect(cluster.seen.at(-1)?.frame).toMatchObject({ timeLeftMs: 9_000 });
  clock.advance(50);
  expect(await hasty).toMatchObject({ code: 'TIMEOUT', message: expect.stringContaining('get "a"') });
  cluster.leader = 2;
  await cluster.node(1).stop();
  expect(await Promise.all(patient)).toMatchObject([{ key: 'first' }, undefined]);
  expect(requestsIn(cluster)).toEqual(['gets a first b', 'get first', 'get b']);
});

test('each put of a group has its own deadline', async () => {
  using clock = StoppedClock.ofClients();
  const timeoutMs = 200;
  const { cluster, client } = await setUp(3, { timeoutMs });
  await client.kv.put('first', '');
  cluster.node(1).reportLoad(1_024, 128);
  await client.kv.get('first');
  failBatches(cluster, 'mute', 'mute');
  const failed: string[] = [];
  const put = (key: string): Promise<unknown> => client.kv.put(key, '').catch(() => failed.push(key));
  const puts = [put('a')];
  clock.advance(5);
  puts.push(put('b'));
  await until('the first batch', () => cluster.version('b') === 1);
  puts.push(put('c'));
  clock.advance(100);
  puts.push(put('d'));
  await until('the second batch', () => cluster.version('d') === 1);
  expect(batchesIn(cluster).map(({ timeLeftMs, writesLeftMs }) => writesLeftMs ?? timeLeftMs)).toEqual([
    timeoutMs - 5,
    [timeoutMs - 100, timeoutMs],
  ]);
  clock.advance(timeoutMs - 103);
  await puts[0];
  expect(failed).toEqual(['a']);
  clock.advance(200);
  await Promise.all(puts);
});

test('puts do not join an open group behind a watch that has not started', async () => {
  const { cluster, client } = await setUpBatches();
  cluster.fault = (frame) => (frame.kind === 'watch' ? 'TOO_BUSY' : undefined);
  const earlier = ['a', 'b'].map((key) => client.kv.put(key, ''));
  const watch = client.watch({ key: 'c' });
  const later = ['c', 'd'].map((key) => client.kv.put(key, ''));
  await Promise.all(earlier);
  expect(requestsIn(cluster)).toEqual(['put a, put b']);
  cluster.fault = () => undefined;
  await Promise.all(later);
  expect((await watch.next()).value?.key).toBe('c');
});

test('a client sends single puts to a node that has not announced batches', async () => {
  const { cluster, client } = await setUpBatches();
  cluster.node(1).cut();
  await until('a new connection', async () => {
    await client.kv.get('a');
    return cluster.seen.some(({ frame }) => frame.kind === 'hello');
  });
  await Promise.all(KEYS.map((key) => client.kv.put(key, '')));
  expect(batchesIn(cluster)).toEqual([]);
});

test("a batch stays within the node's limits, in which each write counts", async () => {
  const { cluster, client } = await setUpBatches(5, 3);
  failBatches(cluster, 'mute', 'mute');
  const puts = Array.from({ length: 8 }, (_, at) => client.kv.put(`k${at}`, ''));
  await until('five puts', () => cluster.version('k4') === 1);
  expect(batchesIn(cluster).map(({ body }) => body.count)).toEqual([3, 2]);
  cluster.node(1).cut();
  await Promise.all(puts);
  expect(puts.map((_, at) => cluster.version(`k${at}`))).toEqual(puts.map(() => 1));
});

test('only puts without options, with any key or value, fill a large batch', async () => {
  const { cluster, client } = await setUpBatches(1_024, 2, 5);
  const { kv } = client;
  await Promise.all(
    ['a', 'ü', 'c', 'd', 'e', 'f'].map((key, at) => kv.put(key, at < 3 ? '€' : Buffer.of(at))),
  );
  await Promise.all(KEYS.map((key) => kv.put(key, '', { ttlMs: 60_000 })));
  await Promise.all([kv.delete('a'), kv.delete('b'), kv.put('c', ''), kv.delete('d'), kv.put('e', '')]);
  expect(batchesIn(cluster).map(({ body }) => body.count)).toEqual([5, 2, 2, 2]);
  expect((await kv.get('ü'))?.text()).toBe('€');
});

test('if each write of a resent batch is refused, only those with a final refusal fail', async () => {
  const { cluster, client } = await setUpBatches();
  failBatches(cluster, 'cut-before');
  const codes = ['DENIED', 'TOO_BUSY', 'NO_SPACE'] as const;
  cluster.refuseWrite = (write) => {
    const code = codes[KEYS.indexOf((write as { key: string }).key)]!;
    return batchesIn(cluster).length === 2 ? { kind: 'refused', code, message: code } : undefined;
  };
  expect(await Promise.all(KEYS.map((key) => failureOf(client.kv.put(key, ''))))).toMatchObject([
    { code: 'DENIED', outcome: 'unknown', message: 'put "a": DENIED' },
    { version: 1 },
    { code: 'NO_SPACE', outcome: 'unknown', message: 'put "c": NO_SPACE' },
  ]);
  expect(KEYS.map((key) => cluster.version(key))).toEqual([0, 1, 0]);
});

test.for<Fault>(['cut-after', 'cut-before', 'LEADERSHIP_LOST'])(
  'after %s, a batch is resent with the same bytes and sequence number, and applied once',
  async (fault) => {
    const { cluster, client } = await setUpBatches();
    failBatches(cluster, fault);
    await Promise.all(KEYS.map((key) => client.kv.put(key, key)));
    const [first, second, ...others] = batchesIn(cluster);
    expect([second?.body, second?.session, others]).toEqual([first?.body, first?.session, []]);
    expect(KEYS.map((key) => cluster.version(key))).toEqual([1, 1, 1]);
  },
);

test('a new leader applies a batch once, although its callers have partly stopped waiting', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUpBatches();
  failBatches(cluster, 'mute');
  const abort = new AbortController();
  const aborted = failureOf(client.kv.put('a', '', { signal: abort.signal }));
  const patient = client.kv.put('b', '');
  const hasty = failureOf(client.kv.put('c', '', { timeoutMs: 50 }));
  await until('the batch', () => cluster.version('c') === 1);
  abort.abort();
  expect(await aborted).toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
  clock.advance(50);
  expect(await hasty).toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
  cluster.leader = 2;
  await cluster.node(1).stop();
  expect(await patient).toMatchObject({ version: 1, revision: cluster.revision - 1 });
  expect(requestsIn(cluster)).toEqual(['put a, put b, put c', 'put a, put b, put c']);
  expect(batchesIn(cluster)[1]?.writesLeftMs?.map((ms) => ms > 0)).toEqual([false, true, false]);
  expect(KEYS.map((key) => cluster.version(key))).toEqual([1, 1, 1]);
});

test('a put that is aborted before it is sent, or while its refused batch waits, has no effect', async () => {
  const { cluster, client } = await setUpBatches();
  const [early, late] = [new AbortController(), new AbortController()];
  cluster.fault = (frame) =>
    frame.kind === 'command' && frame.machine === 'kv' && !late.signal.aborted ? 'TOO_BUSY' : undefined;
  const failures = [early, late].map(({ signal }, at) => failureOf(client.kv.put(`x${at}`, '', { signal })));
  const puts = KEYS.map((key) => client.kv.put(key, ''));
  early.abort();
  await until('the batch', () => batchesIn(cluster).length > 0);
  // The reply to a read follows the refusal of each batch that was sent before it.
  await until('a moment between two attempts', async () => {
    const attempts = batchesIn(cluster).length;
    await client.kv.get('a');
    if (batchesIn(cluster).length === attempts) late.abort();
    return late.signal.aborted;
  });
  await Promise.all(puts);
  expect(await failures[0]).toMatchObject({ code: 'ABORTED', outcome: 'not-applied' });
  expect(await failures[1]).toMatchObject({ code: 'ABORTED' });
  expect(['x0', 'x1', ...KEYS].map((key) => cluster.version(key))).toEqual([0, 0, 1, 1, 1]);
});

test('a batch moves to a new session only if it certainly had no effect', async () => {
  const { cluster, client } = await setUpBatches();
  failBatches(cluster, 'SESSION_EXPIRED');
  await Promise.all(KEYS.map((key) => client.kv.put(key, '')));
  failBatches(cluster, 'cut-after', 'SESSION_EXPIRED');
  expect(await Promise.all(KEYS.map((key) => failureOf(client.kv.put(key, ''))))).toMatchObject(
    KEYS.map(() => ({ code: 'SESSION_EXPIRED', outcome: 'unknown' })),
  );
  expect(KEYS.map((key) => cluster.version(key))).toEqual([2, 2, 2]);
});

test('an invalid timeout or signal fails only its own call, with an error that names the option', async () => {
  const { cluster, client } = await setUpBatches();
  const invalid = [{ timeoutMs: NaN }, { timeoutMs: '5' }, { signal: {} }, { signal: new AbortController() }];
  const failures = invalid.map((options) => failureOf(client.kv.put('a', '', options as object)));
  await client.kv.put('b', '', { timeoutMs: Infinity });
  expect(await Promise.all(failures)).toMatchObject(
    invalid.map((options) => ({
      code: 'BAD_REQUEST',
      outcome: 'not-applied',
      message: expect.stringContaining(`${Object.keys(options).join()} of put() must be`),
    })),
  );
  expect(requestsIn(cluster)).toEqual(['put b']);
  expect(() => client.watch({ key: 'a', signal: {} as AbortSignal })).toThrow('must be an AbortSignal');
});
