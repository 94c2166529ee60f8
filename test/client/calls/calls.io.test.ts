import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';
import { clientOf, isUnreachable, refusingEndpoint, setUp, timeOutAfter } from '../fixture.ts';

test('put, get and delete work', async () => {
  const { client } = await setUp();
  expect(await client.kv.put('a', '1')).toMatchObject({ kind: 'put', revision: 2, version: 1 });
  const entry = await client.kv.get('a');
  expect(entry?.text()).toBe('1');
  expect(entry).toMatchObject({ createRevision: 2, modRevision: 2, version: 1 });
  expect(await client.kv.delete('a')).toMatchObject({ existed: true, revision: 3 });
  expect(await client.kv.delete('a')).toMatchObject({ existed: false });
  expect(await client.kv.get('a')).toBeUndefined();
});

test('keys and values are bytes, and text is stored as UTF-8', async () => {
  const { client } = await setUp(1);
  const bytes = Uint8Array.from([0, 255, 128, 10]);
  await client.kv.put(bytes, bytes);
  const found = await client.kv.get(bytes);
  expect(found?.value).toEqual(bytes);
  expect(Uint8Array.from(found?.keyBytes ?? [])).toEqual(bytes);
  await client.kv.put('größe 🦊', 'ä');
  expect((await client.kv.get(new TextEncoder().encode('größe 🦊')))?.text()).toBe('ä');
  expect((await client.kv.get('größe 🦊'))?.key).toBe('größe 🦊');
});

test('a client finds the leader from any endpoint, and follows a failover', async () => {
  const { cluster } = await setUp();
  const client = clientOf([cluster.node(3).address]);
  await client.kv.put('a', '1');
  cluster.leader = 2;
  await client.kv.put('a', '2');
  expect(cluster.version('a')).toBe(2);
  expect(cluster.seen.at(-1)?.node).toBe(2);
});

test('a call succeeds after the leader crashes', async () => {
  const { cluster, client } = await setUp();
  await client.kv.put('a', '1');
  await cluster.node(1).stop();
  cluster.leader = undefined;
  const put = client.kv.put('a', '2');
  await until('attempts to find a leader', () => cluster.node(2).connections > 0);
  cluster.leader = 3;
  await put;
  expect(cluster.version('a')).toBe(2);
});

test('a client that is notified of the new leader connects to it directly', async () => {
  const { cluster, client } = await setUp(5);
  await client.kv.put('a', '1');
  cluster.leader = 4;
  cluster.node(1).announce();
  await until('a connection to the new leader alone', () => cluster.node(4).connections === 1);
  await client.kv.put('a', '2');
  const contacted = new Set(
    cluster.seen.filter(({ frame }) => frame.kind === 'hello').map(({ node }) => node),
  );
  expect([...contacted]).toEqual([1, 4]);
  expect(cluster.version('a')).toBe(2);
});

test('a client keeps its connection while the leader loses and regains leadership', async () => {
  const { cluster, client } = await setUp(1);
  await client.kv.put('a', '1');
  cluster.leader = undefined;
  const put = client.kv.put('a', '2');
  await until(
    'the put was refused',
    () => cluster.seen.filter(({ frame }) => frame.kind === 'command').length > 2,
  );
  cluster.leader = 1;
  cluster.node(1).announce();
  await put;
  expect(cluster.version('a')).toBe(2);
  expect(cluster.seen.filter(({ frame }) => frame.kind === 'hello')).toHaveLength(1);
});

test('a client finds the cluster even if all its endpoints were replaced', async () => {
  const { cluster } = await setUp(3);
  const client = clientOf([cluster.node(1).address]);
  await client.kv.put('a', '1');
  // Node 1 reports that only nodes 2 and 3 are left.
  cluster.leader = 3;
  cluster.node(1).announce([cluster.node(2), cluster.node(3)]);
  await client.kv.put('a', '2');
  await cluster.node(1).stop();
  cluster.leader = 2;
  cluster.node(3).cut();
  await client.kv.put('a', '3');
  expect(cluster.version('a')).toBe(3);
});

test('a put whose reply is lost with the connection takes effect once', async () => {
  const { cluster, client } = await setUp();
  await client.kv.put('a', '0');
  let cuts = 0;
  cluster.fault = (frame) => (frame.kind === 'command' && cuts++ < 3 ? 'cut-after' : undefined);
  const result = await client.kv.put('a', '1');
  expect(cuts).toBeGreaterThanOrEqual(3);
  expect(result.version).toBe(2);
  expect(cluster.version('a')).toBe(2);
});

test('every pipelined command takes effect once, even if connections break', async () => {
  const { cluster, client } = await setUp();
  await client.kv.put('warm', 'up');
  let frames = 0;
  cluster.fault = (frame) => {
    if (frame.kind !== 'command') return undefined;
    frames++;
    if (frames === 50) cluster.leader = 2;
    if (frames === 120) cluster.leader = undefined;
    if (frames === 121) setTimeout(() => (cluster.leader = 3), 50);
    if (frames % 41 === 0) return 'cut-after';
    if (frames % 53 === 0) return 'cut-before';
    return frames % 7 === 0 ? 'LEADERSHIP_LOST' : undefined;
  };
  const keys = Array.from({ length: 300 }, (_, at) => `key${at}`);
  const results = await Promise.all(keys.map((key) => client.kv.put(key, key, { timeoutMs: 60_000 })));
  expect(results.map((result) => result.version)).toEqual(keys.map(() => 1));
  expect(keys.map((key) => cluster.version(key))).toEqual(keys.map(() => 1));
  expect(new Set(results.map((result) => result.revision)).size).toBe(300);
});

test('a retry keeps its sequence number, and acknowledges the replies received', async () => {
  const { cluster, client } = await setUp(1);
  await client.kv.put('a', '1');
  let lost = 0;
  cluster.fault = (frame) => (frame.kind === 'command' && lost++ < 1 ? 'LEADERSHIP_LOST' : undefined);
  await client.kv.put('a', '2');
  const stamps = cluster.seen.flatMap(({ frame }) =>
    frame.kind === 'command' && frame.session !== undefined ? [frame.session] : [],
  );
  expect(stamps.map(({ sequence, ackedBelow }) => [sequence, ackedBelow])).toEqual([
    [1, 1],
    [2, 2],
    [2, 2],
  ]);
});

test('a session that expired while the client was idle is replaced transparently', async () => {
  const { cluster, client } = await setUp(1);
  await client.kv.put('a', '1');
  cluster.timeMs += 3_600_000;
  expect(await client.kv.put('a', '2')).toMatchObject({ version: 2 });
});

test('a command that may have been applied in a lost session has an unknown outcome', async () => {
  const { cluster, client } = await setUp(1);
  await client.kv.put('a', '1');
  cluster.fault = (frame) => {
    if (frame.kind !== 'command') return undefined;
    cluster.timeMs += 3_600_000;
    cluster.fault = () => undefined;
    return 'LEADERSHIP_LOST';
  };
  const error = await failure(client.kv.put('a', '2'));
  expect(error).toMatchObject({ code: 'SESSION_EXPIRED', outcome: 'unknown' });
  expect(await client.kv.put('a', '3')).toMatchObject({ version: 2 });
});

test('without a reply, a put has an unknown outcome, and a get has no effect', async () => {
  using clock = StoppedClock.ofClients();
  const { cluster, client } = await setUp(1);
  await client.kv.put('a', '1');
  cluster.fault = () => 'mute';
  const options = { timeoutMs: 100 };
  const put = failure(client.kv.put('a', '2', options));
  const get = failure(client.kv.get('a', options));
  await until('the put', () => cluster.version('a') === 2);
  await until('the get', () => cluster.seen.some(({ frame }) => frame.kind === 'query'));
  clock.advance(options.timeoutMs);
  expect(await put).toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
  expect(await get).toMatchObject({ code: 'TIMEOUT', outcome: 'not-applied' });
});

test('without a leader a call fails with NO_LEADER, and has no effect', async () => {
  const { cluster } = await setUp();
  cluster.leader = undefined;
  const put = timeOutAfter(
    ({ kind }) => kind === 'connected',
    cluster.endpoints,
    ({ kv }) => kv.put('a', '1'),
  );
  expect(await failure(put)).toMatchObject({ code: 'NO_LEADER', outcome: 'not-applied' });
});

test('without a reachable node a call fails with UNREACHABLE', async () => {
  const endpoints = [await refusingEndpoint()];
  const error = await failure(timeOutAfter(isUnreachable, endpoints, ({ kv }) => kv.put('a', '1')));
  expect(error).toMatchObject({ code: 'UNREACHABLE', outcome: 'not-applied' });
  expect(error.message).toContain('connection refused');
});

test('a node of another cluster is rejected with CLUSTER_MISMATCH', async () => {
  const { cluster } = await setUp(1);
  const client = clientOf(cluster.endpoints, { clusterId: 'another' });
  expect(await failure(client.kv.get('a'))).toMatchObject({ code: 'CLUSTER_MISMATCH' });
});

test('calls and watches fail immediately if their cluster has been replaced by another', async () => {
  const { cluster, client } = await setUp(1);
  await client.kv.put('a', '1');
  const watch = client.watch({ key: 'a' });
  const ended = failure(watch[Symbol.asyncIterator]().next());
  // The watch has started once a later call completes.
  await client.kv.get('a');
  cluster.clusterId = 'restored';
  cluster.fault = ({ kind }) => (kind === 'hello' ? undefined : 'cut-before');
  const put = await failure(client.kv.put('a', '2', { timeoutMs: 60_000 }));
  expect(put).toMatchObject({ code: 'CLUSTER_MISMATCH', outcome: 'unknown' });
  expect(await ended).toMatchObject({ code: 'CLUSTER_MISMATCH' });
  const read = client.kv.get('a', { timeoutMs: 60_000, consistency: 'stale', from: 'any' });
  expect(await failure(read)).toMatchObject({ code: 'CLUSTER_MISMATCH' });
});

test('a client never switches to another cluster', async () => {
  const { cluster, client } = await setUp(1);
  await client.kv.put('a', '1');
  cluster.clusterId = 'another';
  cluster.node(1).cut();
  const get = failure(client.kv.get('a'));
  expect(await get).toMatchObject({ code: 'CLUSTER_MISMATCH', outcome: 'not-applied' });
});

test('a node without a leader serves stale reads', async () => {
  const { cluster, client } = await setUp();
  await client.kv.put('a', '1');
  cluster.leader = undefined;
  cluster.nodes.forEach((node) => node.cut());
  const entry = await client.kv.get('a', { consistency: 'stale' });
  expect(entry?.text()).toBe('1');
});

test('a command that gets TOO_BUSY is retried later with the same sequence number', async () => {
  const { cluster, client } = await setUp(1);
  let refused = 0;
  cluster.fault = (frame) => (frame.kind === 'command' && refused++ < 5 ? 'TOO_BUSY' : undefined);
  expect(await client.kv.put('a', '1')).toMatchObject({ version: 1 });
});

test('a call with a non-retryable error fails immediately', async () => {
  const { cluster, client } = await setUp(1);
  await client.ready();
  cluster.fault = (frame) => (frame.kind === 'query' ? 'MACHINE_FAILED' : undefined);
  expect(await failure(client.kv.get('a'))).toMatchObject({ code: 'MACHINE_FAILED' });
});

test('an aborted call fails with ABORTED, and reports whether it may take effect', async () => {
  const { cluster, client } = await setUp(1);
  await client.kv.put('a', '1');
  cluster.fault = () => 'mute';
  const controller = new AbortController();
  const { signal } = controller;
  const sent = failure(client.kv.put('a', '2', { signal }));
  await until('the put', () => cluster.version('a') === 2);
  controller.abort();
  expect(await sent).toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
  expect(await failure(client.kv.put('a', '3', { signal }))).toMatchObject({
    code: 'ABORTED',
    outcome: 'not-applied',
  });
});

test('the error of an aborted call says that no node responded', async () => {
  const endpoint = await refusingEndpoint();
  const controller = new AbortController();
  const { kv } = clientOf([endpoint], { onConnection: () => controller.abort() });
  const { message } = await failure(kv.put('a', '1', { signal: controller.signal }));
  expect(message).toContain(`the call was aborted; no node responds at ${endpoint}: `);
});

test('many calls and watches can share one abort signal without a warning', async () => {
  const { cluster, client } = await setUp(1);
  const warnings = captureWarnings();
  const controller = new AbortController();
  const { signal } = controller;
  await Promise.all(Array.from({ length: 20 }, () => client.kv.put('a', '1', { signal })));
  cluster.fault = () => 'ignore';
  const calls = Array.from({ length: 20 }, () => failure(client.kv.put('a', '2', { signal })));
  const watches = Array.from({ length: 20 }, () => failure(client.watch({ key: 'a', signal }).next()));
  await new Promise(setImmediate);
  controller.abort();
  const ended = await Promise.all([...calls, ...watches]);
  expect(new Set(ended.map(({ code }) => code))).toEqual(new Set(['ABORTED']));
  expect(warnings).toEqual([]);
});

test('calls beyond the queue limit are rejected', async () => {
  const client = clientOf([await refusingEndpoint()], { queueMax: 2, timeoutMs: 200 });
  const waiting = [client.kv.get('a'), client.kv.get('b')].map(failure);
  expect(await failure(client.kv.get('c'))).toMatchObject({
    code: 'TOO_BUSY',
    outcome: 'not-applied',
    retryAfterMs: 20,
  });
  await Promise.all(waiting);
});

test('calls beyond the in-flight limit are queued, and all complete', async () => {
  const { cluster, client } = await setUp(1, { inFlightMax: 4 });
  const { revision } = cluster;
  const results = await Promise.all(Array.from({ length: 50 }, (_, at) => client.kv.put(`k${at}`, 'v')));
  expect(results).toHaveLength(50);
  expect(cluster.revision).toBe(revision + 50);
});

test('invalid keys are rejected before they are sent', async () => {
  const { cluster, client } = await setUp(1);
  expect(await failure(client.kv.put('', 'x'))).toMatchObject({ code: 'KEY_INVALID' });
  expect(await failure(client.kv.get('x'.repeat(65_537)))).toMatchObject({ code: 'KEY_INVALID' });
  expect(cluster.seen).toEqual([]);
});

test('typed arrays are stored as their bytes in values, keys and state machine commands', async () => {
  const { client } = await setUp(1);
  // The compiler rejects them, but plain JavaScript does not.
  const floats = Float32Array.of(1.5, -2, 3) as unknown as Uint8Array;
  const bytes = new Uint8Array(floats.buffer);
  await client.kv.put('a', floats);
  expect((await client.kv.get('a'))?.value).toEqual(bytes);
  await client.machine('kv').command({ kind: 'put', key: 'b', value: floats });
  expect((await client.kv.get('b'))?.value).toEqual(bytes);
  await client.kv.put(floats, 'c');
  expect((await client.kv.get(bytes))?.text()).toBe('c');
  expect(await failure(client.kv.get(5 as unknown as string))).toMatchObject({ code: 'KEY_INVALID' });
});

test('a body that cannot be encoded fails only its own call', async () => {
  const { client } = await setUp(1);
  const bad = failure(client.machine('kv').query({ kind: 'get', key: 'a', odd: 10n ** 30n }));
  const good = client.kv.get('a');
  expect(await bad).toMatchObject({ code: 'BAD_REQUEST' });
  expect(await good).toBeUndefined();
});

test("a request that exceeds a node's size limit fails only its own call", async () => {
  const { client } = await setUp(1);
  const large = failure(client.kv.put('a', new Uint8Array(9 * 1024 * 1024)));
  const small = client.kv.put('b', 'x');
  expect(await large).toMatchObject({ code: 'FRAME_TOO_LARGE', outcome: 'not-applied' });
  expect(await small).toMatchObject({ version: 1 });
});

test('a client fails over from a node that stops responding', async () => {
  const { cluster, client } = await setUp(3, { pingIntervalMs: 50, silenceMaxMs: 200 });
  await client.kv.put('a', '1');
  cluster.node(1).silent = true;
  cluster.leader = 2;
  expect(await client.kv.put('a', '2')).toMatchObject({ version: 2 });
});

test('an endpoint that accepts connections but never responds does not block the client', async () => {
  const mute = createServer((socket) => socket.on('error', () => undefined)).listen(0, '127.0.0.1');
  await once(mute, 'listening');
  onTestFinished(() => void mute.close());
  const { cluster } = await setUp();
  const { port } = mute.address() as AddressInfo;
  const client = clientOf([`127.0.0.1:${port}`, ...cluster.endpoints], { handshakeTimeoutMs: 3_600_000 });
  expect(await client.kv.put('a', '1')).toMatchObject({ version: 1 });
});

test('an endpoint that speaks another protocol counts as unreachable', async () => {
  const garbage = createServer((socket) =>
    socket.on('error', () => undefined).end('SSH-2.0-hello\r\n'),
  ).listen(0, '127.0.0.1');
  await once(garbage, 'listening');
  onTestFinished(() => void garbage.close());
  const { port } = garbage.address() as AddressInfo;
  const ready = timeOutAfter(isUnreachable, [`127.0.0.1:${port}`], (client) => client.ready());
  expect(await failure(ready)).toMatchObject({ code: 'UNREACHABLE' });
});

test('closing a client fails all its calls and closes its session', async () => {
  const { cluster, client } = await setUp(1);
  await client.kv.put('a', '1');
  expect(cluster.sessions).toBe(1);
  cluster.fault = (frame) => (frame.kind === 'query' ? 'ignore' : undefined);
  const get = failure(client.kv.get('a'));
  await client.close();
  expect(await get).toMatchObject({ code: 'CLOSED' });
  expect(await failure(client.kv.get('a'))).toMatchObject({ code: 'CLOSED' });
  expect(cluster.sessions).toBe(0);
  await until('the connection to go', () => cluster.node(1).connections === 0);
});

test('compare-and-set returns the current entry if its condition does not hold', async () => {
  const { client } = await setUp(1);
  const { revision } = await client.kv.put('a', '1');
  expect(await client.kv.compareAndSet('a', { modRevision: 0 }, 'x')).toMatchObject({
    kind: 'condition-failed',
    current: { modRevision: revision },
  });
  expect(await client.kv.compareAndSet('a', { value: '1' }, '2')).toMatchObject({ kind: 'put', version: 2 });
  expect(await client.kv.compareAndDelete('a', { version: 1 })).toMatchObject({ kind: 'condition-failed' });
  expect(await client.kv.compareAndDelete('a', { version: 2 })).toMatchObject({ kind: 'deleted' });
});

test('a scan paginates in both directions', async () => {
  const { client } = await setUp(1);
  const keys = Array.from({ length: 25 }, (_, at) => `p/${String(at).padStart(2, '0')}`);
  await Promise.all([...keys, 'o', 'q'].map((key) => client.kv.put(key, key)));
  const scan = async (options: { readonly reverse?: boolean }): Promise<string[]> => {
    const found: string[] = [];
    for await (const entry of client.kv.scan({ prefix: 'p/' }, { pageSize: 4, ...options }))
      found.push(entry.key);
    return found;
  };
  expect(await scan({})).toEqual(keys);
  expect(await scan({ reverse: true })).toEqual(keys.toReversed());
  expect(await client.kv.count({ prefix: 'p/' })).toBe(25);
  expect(await client.kv.deletePrefix('p/')).toEqual({ deleted: 25 });
});

test('status reports every node, including those that are not among the endpoints', async () => {
  const { cluster } = await setUp();
  const client = clientOf([cluster.node(2).address]);
  await cluster.node(3).stop();
  const reports = await client.statusAll({ timeoutMs: 30_000 });
  const reported = reports.map((report) => ('status' in report ? report.status.nodeId : report.endpoint));
  expect(reported).toEqual([2, 1, cluster.node(3).address]);
  expect(reports[2]).toMatchObject({ nodeId: 3 });
});

async function failure(promise: Promise<unknown>): Promise<StoreError> {
  try {
    await promise;
  } catch (error) {
    expect(error).toBeInstanceOf(StoreError);
    return error as StoreError;
  }
  throw new Error('it did not fail');
}

test('a cached reply to a retry is not mistaken for a store rollback', async () => {
  const { cluster, client } = await setUp();
  await client.kv.put('before', 'x');
  cluster.fault = (frame) =>
    frame.kind === 'command' && frame.machine === 'kv' && frame.session?.sequence === 2 ? 'mute' : undefined;
  const put = client.kv.put('unanswered', 'x');
  const { revision } = await client.kv.put('after', 'x');
  cluster.fault = () => undefined;
  cluster.node(1).cut();
  expect((await put).revision).toBe(revision - 1);
  expect(cluster.version('unanswered')).toBe(1);
});
