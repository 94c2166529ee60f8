import { getEventListeners } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { EventBatch } from '../../../src/client/calls/event-batch.ts';
import { Watches, type WatchOptions } from '../../../src/client/calls/watches.ts';
import type { ClientSettings } from '../../../src/client/options.ts';
import type { StoreEvent } from '../../../src/core/machine/framework/command.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import type { ClientFrame } from '../../../src/wire/frames.ts';
import { until } from '../../support/until.ts';

const MIB = 1_024 * 1_024;
const DONE = { done: true, value: undefined };

const eventOf = (revision: number, value: unknown = null): StoreEvent => ({
  revision,
  machine: 'kv',
  kind: 'put',
  key: 'a',
  value,
});

/** A client's watches, whose frames the test reads and responds to. The store is at revision 10. */
function setUp(watchBufferMax = 4) {
  const sent: string[] = [];
  const send = (frame: ClientFrame): void => {
    sent.push(frame.kind === 'watch' ? `from ${frame.fromRevision}` : frame.kind);
  };
  const connection = {
    leader: { send },
    current: { send },
    open: () => void sent.push('connect'),
    holds: 0,
    hold: () => {
      connection.holds++;
      return () => connection.holds--;
    },
    markUnavailable: () => void sent.push('unavailable'),
  };
  const settings = { watchBufferMax, backoffMinMs: 1, backoffMaxMs: 1 } as ClientSettings;
  let request = 0;
  const storeRevision = vi.fn<() => Promise<number>>().mockResolvedValue(10);
  const watches = new Watches(settings, connection, () => ++request, storeRevision);
  onTestFinished(() => watches.close());
  return {
    watches,
    connection,
    storeRevision,
    /** Returns the frames since the last call. */
    frames: () => sent.splice(0),
    open: (options: WatchOptions = { fromRevision: 1 }) =>
      watches.open({ machine: 'kv', key: 'a' } as never, options, ({ revision }) => revision),
    /** Sends the latest subscription the revisions after `after`, up to `revision`. */
    deliver: (after: number, revision: number, events = [eventOf(revision)]) =>
      watches.onEvents({ kind: 'watch-events', requests: [request], after, revision, events } as never),
  };
}

test.for([
  ['events', 4, null],
  ['bytes', 100, new Uint8Array(4 * MIB)],
  ['text', 100, { nested: ['x'.repeat(4 * MIB)] }],
] as const)(
  'a buffer that is full of %s pauses its watch, until half of it is read',
  async ([kind, max, value]) => {
    const { open, deliver, frames } = setUp(max);
    const watch = open();
    for (const revision of [1, 2, 3]) deliver(revision - 1, revision, [eventOf(revision, value)]);
    expect(frames()).toEqual(['from 1']);
    deliver(3, 4, [eventOf(4, value)]);
    expect(frames()).toEqual(['unwatch']);
    const steps = [];
    for (let reads = 0; reads < 4; reads++) steps.push((await watch.next()).value, ...frames());
    // Each event has some overhead, so two large ones are more than half of the buffer.
    expect(steps).toEqual(kind === 'events' ? [1, 2, 'from 5', 3, 4] : [1, 2, 3, 'from 5', 4]);
  },
);

test('a watch skips the events that it has, and asks again for those that it has missed', async () => {
  const { open, deliver, frames } = setUp(100);
  const watch = open({});
  deliver(4, 5);
  deliver(
    3,
    6,
    [4, 5, 6].map((revision) => eventOf(revision)),
  );
  deliver(3, 4);
  deliver(7, 8);
  expect(frames()).toEqual(['from undefined', 'unwatch', 'from 7']);
  expect(await watch.take()).toEqual({ events: [5, 6], revision: 6 });
});

test('take waits for a revision, also for one without events, and resumes a paused watch', async () => {
  const { open, deliver, frames, watches } = setUp(1);
  const watch = open();
  const progress = watch.take();
  deliver(0, 2, []);
  expect(await progress).toEqual({ events: [], revision: 2 });
  deliver(2, 3);
  expect(await watch.take()).toEqual({ events: [3], revision: 3 });
  expect(frames()).toEqual(['from 1', 'unwatch', 'from 4']);
  const last = watch.take();
  watches.close();
  expect([await last, frames()]).toEqual([undefined, ['unwatch']]);
});

test('a close ends all waiting readers, and a later watch fails', async () => {
  const { open, watches } = setUp();
  const watch = open();
  const readers = [watch.next(), watch.next()];
  watches.close();
  expect([await Promise.all(readers), watches.size]).toEqual([[DONE, DONE], 0]);
  await expect(open().next()).rejects.toMatchObject({ code: 'CLOSED' });
});

test('a failure follows the buffered events, and reaches one reader', async () => {
  const { open, deliver, watches } = setUp();
  const [awaited, buffered] = [open(), open()];
  deliver(0, 1);
  const readers = [awaited.next(), awaited.next(), buffered.next()];
  watches.fail(new StoreError('DENIED', 'no'));
  readers.push(awaited.next(), buffered.next(), buffered.next());
  const outcomes = readers.map((reader) =>
    reader.then(
      ({ value }) => value,
      ({ code }) => code,
    ),
  );
  expect(await Promise.all(outcomes)).toEqual(['DENIED', undefined, 1, undefined, 'DENIED', undefined]);
  expect(watches.size).toBe(0);
});

test.for([
  ['NOT_LEADER', ['unavailable', 'from 1']],
  ['TOO_BUSY', ['from 1']],
] as const)('after %s, a watch resumes with %j', async ([code, expected]) => {
  const { open, watches, frames } = setUp();
  open();
  frames();
  watches.onEnded(1, code, '');
  const sent: string[] = [];
  await until('the watch resumes', () => sent.push(...frames()) > 0 && sent.includes('from 1'));
  expect(sent).toEqual(expected);
});

test('only a watch that starts beyond the next revision of the store fails', async () => {
  const { open } = setUp();
  const all = [11, 12, 11, 13].map((fromRevision) => open({ fromRevision }));
  await nextTurn();
  expect(all.map(({ isEnded }) => isEnded)).toEqual([false, true, false, true]);
});

test('the size of events counts their keys, and the text and bytes at any depth', () => {
  const bytesOf = (value: unknown): number => new EventBatch([eventOf(1, value)]).bytes;
  const empty = bytesOf(null);
  const values = [
    7,
    'abc',
    new Uint8Array(3),
    { list: ['a', { bytes: new Uint8Array(2) }], none: null, absent: undefined },
  ];
  expect(values.map((value) => bytesOf(value) - empty)).toEqual([0, 3, 3, 3]);
  expect(new EventBatch([eventOf(1), { ...eventOf(2), key: 'abc' }]).bytes).toBe(2 * empty + 2);
});

test('a switch or a new leader resubscribes each watch that has no subscription, unless its buffer is full', () => {
  const { open, deliver, frames, watches, connection } = setUp(1);
  open();
  deliver(0, 1);
  open({ fromRevision: 7 });
  frames();
  watches.resume();
  expect(frames()).toEqual([]);
  const { leader } = connection;
  Object.assign(connection, { leader: undefined });
  watches.onSwitch();
  // These belong to the previous connection.
  deliver(6, 8);
  watches.onEnded(2, 'DENIED', '');
  connection.leader = leader;
  watches.resume();
  expect(frames()).toEqual(['connect', 'from 7']);
});

test('the start of a watch is confirmed only if this connection has not reported the revision before it', async () => {
  const { open, deliver, watches, storeRevision } = setUp();
  const queriesAfter = async (action: () => unknown): Promise<number> => {
    storeRevision.mockClear();
    action();
    await nextTurn();
    return storeRevision.mock.calls.length;
  };
  const from = (fromRevision: number) => (): unknown => open({ fromRevision });
  expect([await queriesAfter(from(1)), await queriesAfter(from(2))]).toEqual([0, 1]);
  deliver(1, 5);
  watches.onReached(3);
  expect([await queriesAfter(from(6)), await queriesAfter(from(7))]).toEqual([0, 1]);
  // One query is in flight, and the next one serves all later watches.
  expect(await queriesAfter(() => watches.onSwitch())).toBe(2);
});

test('later calls wait until a watch without a start revision has started or ended', async () => {
  const { open, watches, frames, deliver } = setUp();
  const states = [watches.barrier.isOpen];
  const step = (action: () => unknown): void => {
    action();
    states.push(watches.barrier.isOpen);
  };
  step(() => open());
  step(() => open({}));
  step(() => watches.onStarted({ kind: 'watch-started', request: 2, fromRevision: 4 }));
  step(() => open({ signal: AbortSignal.abort() }));
  expect([states, frames(), watches.size]).toEqual([
    [true, true, false, true, true],
    ['from 1', 'from undefined'],
    2,
  ]);
  await open({}).return();
  // Events also say where a watch starts.
  open({});
  deliver(4, 5);
  expect(watches.barrier.isOpen).toBe(true);
});

test('a waiting reader holds the process, except in the background, and an ended watch leaves its signal', async () => {
  const { open, connection, watches } = setUp();
  const { signal } = new AbortController();
  const readers = [open().next(), open({ signal }).take(), open({ isBackground: true }).next()];
  expect(connection.holds).toBe(2);
  watches.close();
  await Promise.all(readers);
  expect([connection.holds, getEventListeners(signal, 'abort')]).toEqual([0, []]);
});

test('each waiting reader gets one event, and an ended watch yields its buffer without subscribing again', async () => {
  const { open, deliver, frames, watches } = setUp();
  const watch = open();
  const readers = [watch.next(), watch.next()];
  deliver(0, 1);
  deliver(
    1,
    4,
    [2, 3, 4].map((revision) => eventOf(revision)),
  );
  watches.onEnded(1, 'DENIED', 'no');
  readers.push(watch.next());
  expect((await Promise.all(readers)).map(({ value }) => value)).toEqual([1, 2, 3]);
  expect(await watch.take()).toEqual({ events: [4], revision: 4 });
  await expect(watch.take()).rejects.toMatchObject({ code: 'DENIED' });
  expect([frames(), watches.size]).toEqual([['from 1'], 0]);
});

test('a reader that leaves discards the buffer and the failure', async () => {
  const { open, deliver, watches } = setUp();
  const watch = open();
  deliver(0, 1);
  watches.onEnded(1, 'DENIED', 'no');
  await watch[Symbol.asyncDispose]();
  expect([await watch.next(), await watch.return()]).toEqual([DONE, DONE]);
});
