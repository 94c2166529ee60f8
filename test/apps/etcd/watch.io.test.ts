import { Etcd3 } from 'etcd3';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import type { StreamCall } from '../../../src/apps/etcd/calls/etcd-call.ts';
import { compact } from '../../../src/apps/etcd/keys/change-keys.ts';
import type { Draft, Message } from '../../../src/apps/etcd/messages/messages.ts';
import { WATCH_CALLS } from '../../../src/apps/etcd/watch/watch-calls.ts';
import { WatchStream } from '../../../src/apps/etcd/watch/watch-stream.ts';
import { type Client, connect, op } from '../../../src/client/client.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';
import { contextOf, withDefaults } from './call-helpers.ts';
import { EtcdFixture } from './etcd-fixture.ts';

const bytes = (text: string): Uint8Array => Buffer.from(text);
const textOf = (value: Uint8Array): string => Buffer.from(value).toString();

type WatchResponse = Message<'WatchResponse'>;
type Create = Draft<'WatchCreateRequest'>;

/** Formats the events of a watch as `+a=1` for a put and `-a` for a deletion. */
const eventsOf = (responses: readonly WatchResponse[], id = 0): string =>
  responses
    .filter((each) => each.watch_id === BigInt(id))
    .flatMap(({ events }) => events)
    .map(({ type, kv }) =>
      type === 'PUT' ? `+${textOf(kv!.key)}=${textOf(kv!.value)}` : `-${textOf(kv!.key)}`,
    )
    .join(' ');

/** Whether a response reports the progress of all watches. */
const isProgress = ({ watch_id, created }: WatchResponse): boolean => watch_id === -1n && !created;

function begin(): Client {
  const store = memoryStore();
  onTestFinished(() => store.close());
  return store;
}

const nothing = (): void => undefined;

/** Opens a watch stream, which is closed at the end of the test. */
function openStream(client: Client) {
  const call = WATCH_CALLS[0] as unknown as StreamCall<'WatchRequest', 'WatchResponse'>;
  const responses: WatchResponse[] = [];
  const waiting: Message<'WatchRequest'>[] = [];
  let wake = nothing;
  const leaving = new AbortController();
  const requests = async function* (): AsyncGenerator<Message<'WatchRequest'>> {
    while (!leaving.signal.aborted) {
      yield* waiting.splice(0);
      await new Promise<void>((resolve) => {
        wake = resolve;
        if (waiting.length > 0) resolve();
      });
    }
  };
  const ask = (request: Draft<'WatchRequest'>): void => {
    waiting.push(withDefaults('WatchRequest', request));
    wake();
  };
  let drained = Promise.resolve();
  const ended = call.handle(
    requests(),
    (response) => {
      responses.push(withDefaults('WatchResponse', response));
      return drained;
    },
    { ...contextOf(client), signal: leaving.signal },
  );
  const leave = (): Promise<void> => {
    leaving.abort();
    wake();
    return ended;
  };
  onTestFinished(() => leave().catch(() => undefined));
  /** Creates a watch, and returns its first response. */
  const create = async (request: Create): Promise<WatchResponse> => {
    const before = responses.length;
    const isNew = (each: WatchResponse, at: number): boolean => at >= before && each.created;
    ask({ create_request: request });
    await until('a watch is created', () => responses.some(isNew));
    return responses.find(isNew)!;
  };
  const pause = (): (() => void) => {
    let go = nothing;
    drained = new Promise((resolve) => {
      go = resolve;
    });
    return () => {
      drained = Promise.resolve();
      go();
    };
  };
  return { responses, ask, create, ended, leave, pause };
}

test('many watches share a stream, each with its own id, range, filters and previous values', async () => {
  const client = begin();
  const { revision } = await client.kv.put('a', '0');
  const { responses, ask, create } = openStream(client);
  expect(await create({ key: bytes('a') })).toMatchObject({ watch_id: 0n, header: { revision } });
  expect(await create({ key: bytes('a'), range_end: bytes('c'), watch_id: 1n, prev_kv: true })).toMatchObject(
    {
      watch_id: 1n,
      canceled: false,
    },
  );
  expect((await create({ range_end: bytes('\0'), filters: ['NOPUT'] })).watch_id).toBe(2n);
  expect((await create({ key: bytes('a'), start_revision: revision, filters: ['NODELETE'] })).watch_id).toBe(
    3n,
  );
  const taken = await create({ key: bytes('a'), watch_id: 1n });
  expect([taken.watch_id, taken.canceled, taken.cancel_reason]).toEqual([
    -1n,
    true,
    'mvcc: duplicate watch ID provided on the WatchStream',
  ]);
  expect(await create({ key: bytes('b'), range_end: bytes('a') })).toMatchObject({
    watch_id: -1n,
    canceled: true,
    cancel_reason: 'mvcc: watcher range is empty',
  });

  const long = Buffer.alloc(1_000_000, 'b');
  for (const keys of [{ key: long }, { key: bytes('a'), range_end: long }])
    expect((await create(keys)).cancel_reason).toBe('etcdserver: a key has at most 65536 bytes');

  await client.txn().do(op.put('a', '1'), op.put('b', '1'), op.put('d', '1')).commit();
  await client.kv.deleteRange({ all: true });
  const { revision: last } = await client.kv.read('a');
  ask({ progress_request: {} });
  await until('all watches have their events', () => responses.some(isProgress));
  expect(eventsOf(responses)).toBe('+a=1 -a');
  expect(eventsOf(responses, 1)).toBe('+a=1 +b=1 -a -b');
  expect(eventsOf(responses, 2)).toBe('-a -b -d');
  expect(eventsOf(responses, 3)).toBe('+a=0 +a=1');
  const [put, , deleted] = responses.filter((each) => each.watch_id === 1n).flatMap(({ events }) => events);
  expect(put).toMatchObject({ kv: { version: 2, create_revision: revision }, prev_kv: { version: 1 } });
  expect(deleted!.kv).toMatchObject({ mod_revision: last, create_revision: 0, version: 0 });
  expect(textOf(deleted!.prev_kv!.value)).toBe('1');

  ask({ cancel_request: { watch_id: 99n } });
  ask({ cancel_request: { watch_id: 1n } });
  await until('the watch is cancelled', () => responses.at(-1)!.canceled);
  expect(responses.at(-1)).toMatchObject({ watch_id: 1n, cancel_reason: '' });
});

test('a stream reports its progress on request, and never ahead of its events', async () => {
  const client = begin();
  const { responses, ask, create } = openStream(client);
  await create({ key: bytes('a'), progress_notify: true });
  await create({ key: bytes('b') });
  for (let round = 1; round <= 20; round++) {
    const writes = ['a', 'b', 'c'].map((key) => client.kv.put(key, String(round)));
    const revisions = await Promise.all(writes);
    const latest = Math.max(...revisions.map(({ revision }) => revision));
    void client.kv.put('a', 'later');
    ask({ progress_request: {} });
    const count = round;
    await until('the progress', () => responses.filter(isProgress).length === count);
    const reported = responses.findLast(isProgress)!.header!.revision;
    expect(reported).toBeGreaterThanOrEqual(latest);
    const after = responses.slice(responses.findLastIndex(isProgress));
    for (const { kv } of after.flatMap(({ events }) => events))
      expect(kv!.mod_revision).toBeGreaterThan(reported);
    expect(eventsOf(responses, 1).endsWith(`+b=${round}`)).toBe(true);
  }
});

test('a watch gets progress notifications from the revision before its start, and none earlier', async () => {
  const client = begin();
  await fc.assert(
    fc.property(fc.array(fc.nat(5), { minLength: 1, maxLength: 4 }), async (distances) => {
      const responses: WatchResponse[] = [];
      const send = async (response: Draft<'WatchResponse'>): Promise<void> =>
        void responses.push(withDefaults('WatchResponse', response));
      const watches = new WatchStream(contextOf(client), send, nothing);
      const { revision: first } = await client.kv.put('other', '');
      const starts = distances.map((distance) => first + distance);
      for (const start_revision of starts) {
        const create_request = { key: bytes('a'), start_revision, progress_notify: true };
        await watches.handle(withDefaults('WatchRequest', { create_request }));
      }
      await watches.handle(withDefaults('WatchRequest', { progress_request: {} }));
      const progressOf = (id: number): readonly number[] =>
        responses
          .filter((each) => !each.created && each.watch_id === BigInt(id))
          .map(({ header }) => header!.revision);
      for (let revision = first; revision < Math.max(...starts) - 1;) {
        watches.notify();
        ({ revision } = await client.kv.put('other', ''));
      }
      await until('the progress of the stream', () => responses.some(isProgress));
      await until('the progress of each watch', () => {
        watches.notify();
        return starts.every((_, id) => progressOf(id).length > 0);
      });
      watches.close();
      for (const [id, start] of starts.entries())
        expect(Math.min(...progressOf(id), ...progressOf(-1))).toBeGreaterThanOrEqual(start - 1);
    }),
    { numRuns: 10, examples: [[[0, 5]]] },
  );
});

test('a progress request also waits for a later watch from a future revision, until it starts or is cancelled', async () => {
  const client = begin();
  const { revision } = await client.kv.put('other', '');
  const { responses, ask, create } = openStream(client);
  await create({ key: bytes('a'), start_revision: revision + 1_000 });
  ask({ progress_request: {} });
  await create({ key: bytes('b'), start_revision: revision + 3 });
  ask({ cancel_request: { watch_id: 0n } });
  await until('the cancellation', () => responses.some(({ canceled }) => canceled));
  for (const value of ['1', '2']) await client.kv.put('other', value);
  await until('the progress', () => responses.some(isProgress));
  expect(responses.filter(isProgress).map(({ header }) => header!.revision)).toEqual([revision + 2]);
});

test('a watch from a compacted revision is cancelled, with the first available revision', async () => {
  const client = begin();
  const { revision } = await client.kv.put('a', '1');
  const { responses, create } = openStream(client);
  await create({ key: bytes('a'), start_revision: revision + 3 });
  for (const value of ['2', '3', '4', '5']) await client.kv.put('a', value);
  await until('the last event', () => eventsOf(responses).endsWith('5'));
  expect(eventsOf(responses)).toBe('+a=4 +a=5');

  await client.past.compact(revision + 2);
  expect(await create({ key: bytes('a'), start_revision: revision, watch_id: 5n })).toMatchObject({
    watch_id: 5n,
    canceled: false,
  });
  await until('the watch is cancelled', () => responses.at(-1)!.canceled);
  const { compact_revision: start } = responses.at(-1)!;
  expect([responses.at(-1)!.watch_id, start]).toEqual([5n, revision + 3]);
  await create({ key: bytes('a'), start_revision: start, watch_id: 6n });
  await until('the events that are left', () => eventsOf(responses, 6).endsWith('5'));
  expect(eventsOf(responses, 6)).toBe('+a=4 +a=5');
});

test('the events of one revision arrive in one response, or in fragments if the caller accepts them', async () => {
  const client = begin();
  const { responses, create } = openStream(client);
  await create({ key: bytes('a'), range_end: bytes('b') });
  await create({ key: bytes('a'), range_end: bytes('b'), fragment: true });
  const value = 'x'.repeat(300_000);
  const puts = Array.from({ length: 5 }, (_, at) => op.put(`a${at}`, value));
  await client
    .txn()
    .do(...puts)
    .commit();
  const partsOf = (id: number): string =>
    responses
      .filter(({ watch_id, created }) => watch_id === BigInt(id) && !created)
      .map(({ events, fragment }) => `${events.length}${fragment ? '…' : ''}`)
      .join(' ');
  await until('both have all events', () => partsOf(0) !== '' && partsOf(1).endsWith('2'));
  expect([partsOf(0), partsOf(1)]).toEqual(['5', '3… 2']);
});

test('a caller that stops reading gets no more events, and receives all of them later', async () => {
  const client = begin();
  const { responses, create, pause } = openStream(client);
  await create({ key: bytes('a') });
  const go = pause();
  for (let at = 0; at < 100; at++) await client.kv.put('a', String(at));
  expect(responses.length).toBeLessThan(5);
  go();
  await until('the last event', () => eventsOf(responses).endsWith('=99'));
  expect(eventsOf(responses)).toBe(Array.from({ length: 100 }, (_, at) => `+a=${at}`).join(' '));
});

test('progress notifications do not pile up for a caller that stops reading', async () => {
  const client = begin();
  const responses: Draft<'WatchResponse'>[] = [];
  const send = (response: Draft<'WatchResponse'>): Promise<void> => {
    responses.push(response);
    return response.created === true ? Promise.resolve() : new Promise(() => undefined);
  };
  const watches = new WatchStream(contextOf(client), send, nothing);
  const create_request = { key: bytes('a'), progress_notify: true };
  await watches.handle(withDefaults('WatchRequest', { create_request }));
  for (let at = 0; at < 5; at++) watches.notify();
  expect(responses).toMatchObject([{ created: true }, { watch_id: 0n, events: [] }]);
  for (let at = 0; at < 100; at++)
    void watches.handle(withDefaults('WatchRequest', { progress_request: {} }));
  await until('the progress', () => responses.some(({ watch_id }) => watch_id === -1n));
  await client.kv.put('b', '');
  expect(responses.length).toBeLessThan(6);
  watches.close();
});

test('watches work with the npm client, and as JSON lines', async () => {
  const { server, store, bugs } = await EtcdFixture.start();
  const etcd = new Etcd3({ hosts: server.url });
  onTestFinished(() => etcd.close());
  const seen: string[] = [];
  const watcher = await etcd.watch().prefix('jobs/').withPreviousKV().create();
  const note = (...parts: readonly (Uint8Array | undefined)[]): unknown =>
    seen.push(parts.map((part) => textOf(part ?? bytes('none'))).join(' '));
  watcher.on('put', ({ key, value }, previous) => note(key, value, previous?.value));
  watcher.on('delete', ({ key }, previous) => note(key, previous?.value));

  const leaving = new AbortController();
  const create_request = { key: Buffer.from('jobs/1').toString('base64') };
  const lines = await fetch(new URL('/v3/watch', server.url), {
    method: 'POST',
    body: JSON.stringify({ create_request }),
    signal: leaving.signal,
  });
  const reader = lines.body!.getReader();
  let text = '';
  const readUntil = async (wanted: string): Promise<void> => {
    while (!text.includes(wanted)) text += textOf((await reader.read()).value ?? bytes(''));
  };
  await readUntil('"created":true');
  await store.kv.put('jobs/1', 'a');
  await store.kv.put('jobs/1', 'b');
  await store.kv.delete('jobs/1');
  await readUntil('"DELETE"');
  await until('the npm client has all events', () => seen.length === 3);
  expect(seen).toEqual(['jobs/1 a none', 'jobs/1 b a', 'jobs/1 b']);
  leaving.abort();
  await watcher.cancel();
  expect(bugs).toEqual([]);
});

test('a watch can start at the revision of a compaction, and an earlier one is told that revision', async () => {
  const client = begin();
  await client.kv.put('a', '1');
  const { revision } = await client.kv.delete('a');
  const request = { revision, physical: false };
  await compact(request, contextOf(client));
  const { responses, create } = openStream(client);
  await create({ key: bytes('a'), start_revision: revision, prev_kv: true });
  await until('the event', () => eventsOf(responses) === '-a');
  await create({ key: bytes('a'), start_revision: revision - 1 });
  expect(await until('the cancellation', () => responses.find(({ canceled }) => canceled))).toMatchObject({
    compact_revision: revision,
  });
  const refusal = { code: 'REVISION_COMPACTED', compactedRevision: revision };
  await expect(client.kv.get('a', { revision: revision - 1 })).rejects.toMatchObject(refusal);
  await expect(compact(request, contextOf(client))).rejects.toMatchObject(refusal);
});

test('a watch waits while the cluster has no leader', async () => {
  const client = begin();
  const read = client.kv.read.bind(client.kv);
  client.kv.read = () => {
    client.kv.read = read;
    return Promise.reject(new StoreError('NO_LEADER', 'no quorum'));
  };
  const { create } = openStream(client);
  expect(await create({ key: bytes('a') })).toMatchObject({ canceled: false });
});

test('watch ids keep all 64 bits', async () => {
  const { create } = openStream(begin());
  for (const watch_id of [2n ** 63n - 1n, 2n ** 63n - 2n])
    expect(await create({ key: bytes('a'), watch_id })).toMatchObject({ watch_id, canceled: false });
});

test('one server holds 17,000 watches', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1), { timeoutMs: 60_000 });
  const { revision } = await client.kv.put('a', '');
  const context = contextOf(client);
  context.header(revision);
  const responses: Draft<'WatchResponse'>[] = [];
  const watches = new WatchStream(context, async (response) => void responses.push(response), nothing);
  onTestFinished(() => watches.close());
  const request = withDefaults('WatchRequest', {
    create_request: { key: bytes('a'), start_revision: revision },
  });
  for (let at = 0; at < 17_000; at++) await watches.handle(request);
  await until('an event for each watch', () => responses.length === 2 * 17_000);
  expect(responses.find(({ canceled }) => canceled)).toBeUndefined();
});
