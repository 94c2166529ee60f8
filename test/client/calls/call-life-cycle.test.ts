/** The transitions of a call that the comment of `calls.ts` describes, each at an exact moment. */

import { getEventListeners } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Admission } from '../../../src/client/calls/admission.ts';
import { BATCH_BYTES_MAX } from '../../../src/client/calls/batches.ts';
import { CallQueues } from '../../../src/client/calls/call-queues.ts';
import { servedCallers } from '../../../src/client/calls/served-caller.ts';
import type { Subscriber } from '../../../src/client/watch.ts';
import { COLLECTIONS } from '../../../src/core/machine/features/collection/collection-requests.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { Backoff } from '../../../src/lib/process/retry.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';
import type { Untyped } from '../../support/untyped.ts';
import { ManualCalls } from './manual-calls.ts';

const WATCH = {} as Subscriber;
const BUSY = 'TOO_BUSY not-applied';

const renew = (manual: ManualCalls, name: string, id = name): void =>
  manual.submit(name, 'session-command', 'registry', { kind: 'heartbeat', id, key: name });
const timers = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;

/** Returns a client with a call in each state that is not final. */
async function inEachState(options: object = {}): Promise<ManualCalls> {
  const manual = await ManualCalls.withSession({ backoffMinMs: 60_000, backoffMaxMs: 60_000 }, 2);
  for (const key of ['refused1', 'refused2']) manual.put(key, options);
  manual.refuse('TOO_BUSY');
  for (const key of ['batched1', 'batched2']) manual.put(key, options);
  manual.submit('sent', 'session-command', 'custom', { kind: 'sent' }, options);
  manual.link.writable = false;
  manual.put('queued', options);
  manual.barrier.addWatch(WATCH);
  manual.put('held', options);
  return manual;
}

test.for(['TIMEOUT', 'ABORTED', 'CLOSED', 'CLUSTER_MISMATCH'] as const)(
  '%s reaches a call in every state, and leaves nothing to send',
  async (code) => {
    using clock = StoppedClock.ofClients();
    const abort = new AbortController();
    const manual = await inEachState({ signal: abort.signal, timeoutMs: code === 'TIMEOUT' ? 1 : 60_000 });
    const { calls, outcomes } = manual;
    expect(calls.size).toBe(7);
    if (code === 'TIMEOUT') clock.advance(1);
    else if (code === 'ABORTED') abort.abort();
    else if (code === 'CLOSED') void calls.close();
    else calls.onForeign(new StoreError(code, 'another cluster', { outcome: 'not-applied' }));
    await until('all calls fail', () => outcomes.size === 7);
    const unsent = `${code} not-applied`;
    const sent = code === 'CLUSTER_MISMATCH' ? unsent : `${code} unknown`;
    const refused = code === 'TIMEOUT' ? BUSY : unsent;
    const expected = { refused1: refused, refused2: refused, batched1: sent, batched2: sent, sent };
    expect(await manual.turn()).toEqual({ ...expected, queued: unsent, held: unsent });
    manual.sent.length = 0;
    manual.link.writable = true;
    manual.barrier.delete(WATCH);
    await manual.respondToAll();
    expect([manual.sent, calls.size, getEventListeners(abort.signal, 'abort')]).toEqual([[], 0, []]);
  },
);

test('a call that is aborted, late or closed from its start is never sent, and is rejected in a later turn', async () => {
  const manual = await ManualCalls.withSession();
  manual.put('aborted', { signal: AbortSignal.abort() });
  manual.put('late', { timeoutMs: 0 });
  void manual.calls.close();
  manual.put('closed');
  await new Promise((resolve) => process.nextTick(resolve));
  expect(manual.outcomes.size).toBe(0);
  expect(await manual.turn()).toEqual({
    aborted: 'ABORTED not-applied',
    late: 'TIMEOUT not-applied',
    closed: 'CLOSED not-applied',
  });
  expect(manual.sent).toEqual(['close']);
});

test('a call is not sent if an earlier listener of its aborted signal triggers the send', async () => {
  const manual = await ManualCalls.withSession({ inFlightMax: 1 });
  const abort = new AbortController();
  abort.signal.addEventListener('abort', () => manual.respond());
  manual.put('a');
  manual.put('b', { signal: abort.signal });
  manual.put('c');
  abort.abort();
  expect([await manual.turn(), manual.sent]).toEqual([
    { a: 'ok', b: 'ABORTED not-applied' },
    ['put a', 'put c'],
  ]);
});

test.for(['an abort', 'an oversize frame', 'a timeout'])('the slot that %s frees is used', async (cause) => {
  using clock = StoppedClock.ofClients();
  const manual = await ManualCalls.withSession({ inFlightMax: 1 });
  const abort = new AbortController();
  manual.put('a', { signal: abort.signal, timeoutMs: cause === 'a timeout' ? 1 : 60_000 });
  manual.put('b');
  const error = new StoreError('FRAME_TOO_LARGE', 'no');
  for (const frame of [{ kind: 'ping' }, { kind: 'member-list', request: 99 }] as const)
    manual.calls.onRefused(frame, error);
  await manual.turn();
  if (cause === 'an abort') abort.abort();
  else if (cause === 'a timeout') clock.advance(1);
  else manual.calls.onRefused(manual.pending[0]!, error);
  expect(manual.sent).toEqual(['put a']);
  await until('the first put fails', () => manual.outcomes.has('a'));
  await manual.turn();
  expect(manual.sent).toEqual(['put a', 'put b']);
});

test('a full queue refuses calls before their bodies are built, and renewals have a queue of their own', async () => {
  const manual = await ManualCalls.withSession({ inFlightMax: 1, queueMax: 2 });
  manual.put('sent');
  renew(manual, 'renewal1');
  for (const key of ['a', 'b', 'c']) manual.put(key);
  for (const name of ['renewal2', 'renewal3']) renew(manual, name);
  manual.submit('register', 'session-command', 'registry', { kind: 'register' });
  const unbuilt = manual.calls.submit('query', 'kv', () => expect.fail('the body is built'), {}, String);
  await expect(unbuilt).rejects.toMatchObject({ code: 'TOO_BUSY' });
  expect(await manual.turn()).toEqual({ c: BUSY, renewal3: BUSY, register: BUSY });
});

test.for([0, 1, 2])(
  'calls at the barrier may use the slots that %i calls in flight leave free',
  async (inFlight) => {
    const manual = await ManualCalls.withSession({ inFlightMax: 2, queueMax: 1 });
    for (let at = 0; at < inFlight; at++) manual.put(`sent${at}`);
    manual.barrier.addWatch(WATCH);
    const keys = ['a', 'b', 'c', 'd'];
    for (const key of keys) manual.put(key);
    expect(Object.keys(await manual.turn())).toEqual(keys.slice(3 - inFlight));
  },
);

test('only the heartbeat of an instance with a held call waits at the barrier', async () => {
  const manual = await ManualCalls.withSession();
  const abort = new AbortController();
  manual.barrier.addWatch(WATCH);
  manual.submit('x', 'session-command', 'registry', { kind: 'register', id: 'x' });
  manual.submit('y', 'session-command', 'registry', { kind: 'register', id: 'y' }, { signal: abort.signal });
  manual.get('linearizable');
  manual.get('stale', {}, 'stale');
  abort.abort();
  for (const id of ['x', 'y', 'z']) renew(manual, id);
  manual.submit('lease', 'session-command', 'kvorum-lease', { kind: 'keep-alive' });
  expect(manual.sent.splice(0)).toEqual(['get stale', 'heartbeat y', 'heartbeat z', 'keep-alive']);
  manual.barrier.delete(WATCH);
  expect(manual.sent.splice(0)).toEqual(['register', 'get linearizable', 'heartbeat x']);
  manual.barrier.addWatch(WATCH);
  renew(manual, 'x');
  expect(manual.sent).toEqual(['heartbeat x']);
});

test('renewals are sent while a stuck write holds all other sequence numbers', async () => {
  const manual = await ManualCalls.withSession({ inFlightMax: 2 });
  for (const key of ['stuck', 'a', 'b']) manual.put(key);
  manual.pending.shift();
  manual.respond();
  renew(manual, 'x');
  expect(manual.sent).toEqual(['put stuck', 'put a', 'heartbeat x']);
});

test('without a leader, a call opens a connection and waits, unless any node can serve it', async () => {
  const manual = new ManualCalls();
  manual.switchTo('follower');
  manual.get('stale', {}, 'stale');
  expect(manual.links.opened).toBe(0);
  manual.submit('ready', 'ready', '', undefined);
  manual.get('a');
  expect([await manual.turn(), manual.sent.splice(0), manual.links.opened > 0]).toEqual([
    {},
    ['get stale'],
    true,
  ]);
  manual.links.opened = 0;
  manual.switchTo('leader');
  manual.submit('at once', 'ready', '', undefined, { timeoutMs: 0 });
  expect(await manual.turn()).toEqual({ ready: 'ok', 'at once': 'ok' });
  expect([manual.sent.toSorted(), manual.links.opened, manual.calls.size]).toEqual([
    ['get a', 'get stale'],
    0,
    2,
  ]);
});

test('after failFastAfterMs without a leader, new calls fail, unless they have a reason of their own', async () => {
  using clock = StoppedClock.ofClients();
  const manual = new ManualCalls({ failFastAfterMs: 100 });
  manual.switchTo('follower');
  manual.get('waiting');
  clock.advance(100);
  manual.get('refused');
  manual.get('aborted', { signal: AbortSignal.abort() });
  await until('the refusal', () => manual.outcomes.has('refused'));
  expect(await manual.turn()).toEqual({ refused: 'NO_LEADER not-applied', aborted: 'ABORTED not-applied' });
  await manual.calls.close();
  manual.get('closed');
  expect(await manual.turn()).toMatchObject({ closed: 'CLOSED not-applied' });
});

test('a resent call keeps its sequence number and its first time, and a late response finds no call', async () => {
  using clock = StoppedClock.ofClients();
  const manual = await ManualCalls.withSession();
  const { calls, outcomes } = manual;
  const firstSentMs = clock.nowMs;
  manual.submit('lease', 'session-command', 'kvorum-lease', { kind: 'grant' });
  expect([calls.hasResentCall, calls.hasCallWithoutDeadline]).toEqual([false, false]);
  const first = manual.pending[0]!;
  clock.advance(5);
  manual.switchTo('leader');
  manual.put('a', { timeoutMs: Infinity });
  expect([calls.hasResentCall, calls.hasCallWithoutDeadline]).toEqual([true, true]);
  expect(manual.pending).toMatchObject([
    { ...first, request: first.request + 1, timeLeftMs: 59_995 },
    { timeLeftMs: undefined },
  ]);
  const denial = { kind: 'error', code: 'DENIED', outcome: 'not-applied', message: '', leader: 1 } as const;
  expect(calls.onError({ ...denial, request: first.request })).toBe(false);
  manual.pending.unshift(first);
  await manual.respondToAll();
  expect(outcomes.get('lease')).toMatchObject({ firstSentMs });
  expect(outcomes.get('a')).not.toHaveProperty('firstSentMs');
  manual.put('b');
  expect(calls.onError({ ...denial, request: manual.pending[0]!.request })).toBe(true);
});

test.for([
  ['put', 'REVISION_FUTURE applied'],
  ['linearizable', 'REVISION_FUTURE not-applied'],
  ['stale', 'ok'],
])('a %s call to a store that went back ends with %s, and later calls succeed', async ([kind, outcome]) => {
  const manual = await ManualCalls.withSession();
  manual.revision = 3;
  for (const key of ['a', 'b']) {
    if (kind === 'put') manual.put(key);
    else manual.get(key, {}, kind);
    await manual.respondToAll();
  }
  expect(await manual.turn()).toEqual({ a: outcome, b: 'ok' });
  expect(manual.seen.latest).toBe(kind === 'stale' ? 11 : manual.revision);
});

const fail = (): never => {
  throw new StoreError('BAD_REQUEST', 'wrong');
};

test('an admin response completes its call, and an error in a body or a reply fails only that call', async () => {
  const manual = new ManualCalls();
  const { calls } = manual;
  await expect(calls.submit('query', 'kv', fail, {}, String)).rejects.toThrow('wrong');
  const unreadable = calls.submit('admin-query', '', () => ({ kind: 'member-list' }), {}, fail);
  manual.submit('members', 'admin-query', '', { kind: 'member-list' });
  for (const request of [3, 2, 1]) calls.onAdminResponse({ kind: 'members', request } as never);
  await expect(unreadable).rejects.toThrow('wrong');
  expect(manual.outcomes.get('members')).toEqual({
    result: { kind: 'members', request: 2 },
    revision: 0,
    index: 0,
  });
});

test('a handshake opens the session for a waiting command, and no second one is opened', async () => {
  const manual = new ManualCalls();
  manual.switchTo('none');
  manual.get('a');
  expect(manual.calls.earlyRequest()).toBeUndefined();
  manual.put('b');
  const early = manual.calls.earlyRequest()!;
  expect(early.frame).toMatchObject({ machine: 'sessions', body: { kind: 'open' } });
  manual.link.earlyRequest = early;
  manual.switchTo('leader');
  expect(manual.calls.earlyRequest()).toBeUndefined();
  manual.pending.push(early.frame as never);
  await manual.respondToAll();
  expect([await manual.turn(), manual.sent]).toEqual([{ a: 'ok', b: 'ok' }, ['get a', 'put b']]);
});

test('if no new session can be opened, new commands fail, and a retry continues in its own', async () => {
  const manual = await ManualCalls.withSession();
  for (const key of ['expired', 'retried']) manual.put(key);
  manual.refuse('SESSION_EXPIRED');
  manual.refuse('NOT_LEADER');
  manual.refuse('DENIED');
  expect(await manual.turn()).toEqual({ expired: 'DENIED not-applied' });
  await manual.respondToAll();
  expect(await manual.turn()).toMatchObject({ retried: 'ok' });
});

test('a command that times out without a session reports why none was opened', async () => {
  using clock = StoppedClock.ofClients();
  const manual = new ManualCalls({ backoffMinMs: 60_000, backoffMaxMs: 60_000 });
  manual.put('a', { timeoutMs: 1 });
  manual.refuse('TOO_BUSY');
  clock.advance(1);
  await until('the timeout', () => manual.outcomes.has('a'));
  expect(await manual.turn()).toEqual({ a: BUSY });
});

test.for([true, false])(
  'close sends a due batch, and leaves no timer; awaitsSessionClose is %s',
  async (awaitsSessionClose) => {
    const manual = await ManualCalls.withSession(
      { awaitsSessionClose, backoffMinMs: 9_000, backoffMaxMs: 9_000 },
      4,
    );
    manual.submit('refused', 'query', 'custom', { body: { kind: 'refused' } });
    manual.refuse('TOO_BUSY');
    for (const key of ['a', 'b']) manual.put(key);
    let isClosed = false;
    const before = timers();
    void manual.calls.close().then(() => (isClosed = true));
    if (!awaitsSessionClose) expect(timers()).toBe(before - 2);
    expect(await manual.turn()).toEqual({
      refused: 'CLOSED not-applied',
      a: 'CLOSED unknown',
      b: 'CLOSED unknown',
    });
    expect([manual.sent, isClosed]).toEqual([['refused', 'put a, put b', 'close'], !awaitsSessionClose]);
    await manual.respondToAll();
    expect([isClosed, manual.calls.size]).toEqual([true, 0]);
  },
);

const timersAddedBy = (action: () => void): number => {
  const before = timers();
  action();
  return timers() - before;
};

test('after unref, a timer holds the process exactly while a call is pending', async () => {
  const manual = await ManualCalls.withSession();
  expect(timersAddedBy(() => manual.calls.unref())).toBe(-1);
  expect(timersAddedBy(() => manual.get('a', { timeoutMs: Infinity }))).toBe(1);
  const other = new ManualCalls();
  expect(timersAddedBy(() => other.get('a', { timeoutMs: Infinity }))).toBe(0);
  expect(timersAddedBy(() => other.calls.unref())).toBe(1);
});

test('the backoff is reset by a call that needed no retry, and by no other', async () => {
  const manual = await ManualCalls.withSession({}, 2);
  const reset = vi.spyOn(Backoff.prototype, 'reset');
  onTestFinished(() => reset.mockRestore());
  for (const key of ['a', 'b']) manual.put(key);
  manual.refuse('LEADERSHIP_LOST');
  manual.submit('c', 'query', 'custom', { body: {} });
  manual.respond();
  manual.refuse('NOT_LEADER');
  manual.respond();
  expect(reset).toHaveBeenCalledTimes(0);
  manual.submit('d', 'query', 'custom', { body: {} });
  manual.respond();
  expect(reset).toHaveBeenCalledTimes(1);
});

test('load shedding times the replies to batches and to calls that it may shed, while others wait', async () => {
  const manual = await ManualCalls.withSession({ inFlightMax: 6 }, 2);
  const onReply = vi.spyOn(Admission.prototype, 'onReply');
  onTestFinished(() => onReply.mockRestore());
  for (const key of ['a', 'b']) manual.groupPut(key);
  for (const key of ['c', 'd']) manual.put(key);
  manual.submit('e', 'query', 'custom', { body: {} });
  manual.submit('f', 'admin-query', '', { kind: 'member-list' });
  manual.link.writable = false;
  manual.put('queued');
  const timed = (): number => {
    manual.respond();
    return onReply.mock.calls.length;
  };
  expect([timed(), timed(), timed(), timed()]).toEqual([1, 2, 3, 3]);
  manual.link.writable = true;
  manual.calls.pump();
  expect(timed()).toBe(3);
});

test('an overload sheds the calls that have waited half of their timeout, until the client is idle', async () => {
  using clock = StoppedClock.ofClients();
  const manual = await ManualCalls.withSession({ inFlightMax: 1, timeoutMs: 1_000 });
  const waitBehind = (first: string, queued: string): void => {
    manual.put(first, { timeoutMs: Infinity });
    manual.put(queued);
    clock.advance(501);
  };
  waitBehind('a', 'expired');
  manual.put('shed');
  clock.advance(501);
  await manual.respondToAll();
  waitBehind('b', 'served');
  await manual.respondToAll();
  expect(await manual.turn()).toEqual({
    a: 'ok',
    expired: 'TIMEOUT not-applied',
    shed: BUSY,
    b: 'ok',
    served: 'ok',
  });
});

test('calls count against queueBytesMax until they are sent or have failed', async () => {
  const manual = await ManualCalls.withSession({ inFlightMax: 2, queueBytesMax: 150 }, 2);
  const abort = new AbortController();
  const put = (key: string, options = {}): void => manual.put(key, options, 'x'.repeat(100));
  for (const key of ['a', 'b', 'c']) put(key);
  put('aborted', { signal: abort.signal });
  put('refused');
  abort.abort();
  put('d');
  expect(await manual.turn()).toEqual({ aborted: 'ABORTED not-applied', refused: BUSY });
});

test('a batch fails each write for which its reply has no known outcome', async () => {
  const manual = await ManualCalls.withSession({}, 3);
  for (const key of ['a', 'b', 'c']) manual.put(key);
  manual.respond([20, 1, 1, { kind: 'refused', code: 'OF_A_LATER_RELEASE', message: '' }]);
  const violation = 'PROTOCOL_VIOLATION unknown';
  expect(await manual.turn()).toEqual({ a: 'ok', b: violation, c: violation });
});

test('after a switch, nothing is batched until the new node offers it', async () => {
  const manual = await ManualCalls.withSession({}, 3);
  const sendAll = async (): Promise<readonly string[]> => {
    for (const key of ['a', 'b']) manual.put(key);
    for (const key of ['c', 'd']) manual.submit(key, 'session-command', 'kv', { kind: 'delete', key });
    for (const key of ['e', 'f']) manual.get(key);
    await manual.turn();
    return manual.sent.splice(0);
  };
  const single = ['put a', 'put b', 'delete c', 'delete d', 'get e', 'get f'];
  manual.switchTo('leader');
  manual.submit('x', 'session-command', 'kv', { kind: 'delete', key: 'x' });
  expect(manual.sent.splice(0)).toEqual(['delete x']);
  expect(await sendAll()).toEqual(single);
  manual.calls.onLoad({ kind: 'load', inFlightMax: 64 });
  expect(await sendAll()).toEqual(single);
  manual.calls.onLoad({ kind: 'load', inFlightMax: 64, batchMax: 4, getsMax: 2 });
  expect(await sendAll()).toEqual(['put a, put b, delete c, delete d', 'gets e f']);
});

test.for([
  [10, { timeLeftMs: 100 }],
  [11, { timeLeftMs: 111, writesLeftMs: [100, 111] }],
] as const)(
  'the deadlines of a batch that differ by %i ms are sent as %j',
  async ([differenceMs, expected]) => {
    using _ = StoppedClock.ofClients();
    const manual = await ManualCalls.withSession({}, 2);
    manual.put('a', { timeoutMs: 100 });
    manual.put('b', { timeoutMs: 100 + differenceMs });
    const { timeLeftMs, writesLeftMs } = manual.pending[0] as {
      timeLeftMs?: number;
      writesLeftMs?: number[];
    };
    expect({ timeLeftMs, writesLeftMs }).toEqual(expected);
  },
);

test.for<readonly [string, (manual: ManualCalls, name: string) => void]>([
  [
    'puts with a TTL',
    (manual, name) =>
      manual.submit(name, 'session-command', 'kv', {
        kind: 'put',
        key: 'k'.repeat(96),
        value: new Uint8Array(4_000),
        ttlMs: 1,
      }),
  ],
  [
    'deletes',
    (manual, name) =>
      manual.submit(name, 'session-command', 'kv', { kind: 'delete', key: 'k'.repeat(4_096) }),
  ],
  ['gets', (manual) => manual.get('k'.repeat(2_048))],
  [
    'inserts',
    (manual, name) =>
      manual.submit(name, 'session-command', COLLECTIONS, {
        kind: 'write',
        mode: 'insert',
        collection: 'c',
        document: 'x'.repeat(1_365),
      }),
  ],
])('a batch of %s ends when it has reached its limit in bytes', async ([, call]) => {
  const manual = await ManualCalls.withSession({ inFlightMax: 100, queueMax: 100 }, 100);
  for (let at = 0; at < 90; at++) call(manual, String(at));
  await manual.turn();
  // Each call counts as 4 KiB.
  const first = BATCH_BYTES_MAX / 4_096;
  const counts = manual.pending.map(({ body }: Untyped) => body.count ?? body.keys.length);
  expect(counts).toEqual([first, 90 - first]);
});

test('queued writes that are not plain puts have a limit of their own in a batch, which names its middle caller', async () => {
  const manual = await ManualCalls.withSession();
  manual.calls.onLoad({ kind: 'load', inFlightMax: 64, batchMax: 2, largeBatchMax: 8 });
  manual.link.writable = false;
  for (const key of 'aBcDeF')
    servedCallers.run(key, () =>
      key < 'a' ? manual.submit(key, 'session-command', 'kv', { kind: 'delete', key }) : manual.put(key),
    );
  manual.link.writable = true;
  manual.calls.pump();
  expect(manual.sent).toEqual(['put a, delete B, put c, delete D, put e for c', 'delete F for F']);
});

test('the reply to a batch of gets skips an aborted one, and an omitted one is sent alone', async () => {
  const manual = await ManualCalls.withSession({}, 4);
  const abort = new AbortController();
  manual.get('a', { signal: abort.signal });
  for (const key of 'bcd') manual.get(key);
  abort.abort();
  manual.respond([null, [], null]);
  expect(await manual.turn()).toEqual({ a: 'ABORTED not-applied', b: 'ok' });
  expect([manual.sent, manual.calls.size]).toEqual([['gets a b c d', 'get c', 'get d'], 2]);
});

test('the gets that a reply omits free their slots', async () => {
  const manual = await ManualCalls.withSession({ inFlightMax: 2 }, 2);
  for (const key of 'ab') manual.get(key);
  manual.respond('no list');
  expect(manual.sent).toEqual(['gets a b', 'get a', 'get b']);
});

test.for(['put', 'groupPut'] as const)(
  'an idle client sends a batch of %s before other I/O, and a busy one after it',
  async (path) => {
    const manual = await ManualCalls.withSession({}, 4);
    const sendsAtOnce = async (): Promise<boolean> => {
      for (const key of 'ab') manual[path](key);
      await new Promise((resolve) => process.nextTick(resolve));
      const isSent = manual.sent.length > 0;
      await manual.turn();
      expect(manual.sent.splice(0)).toEqual(['put a, put b']);
      return isSent;
    };
    expect([await sendsAtOnce(), await sendsAtOnce()]).toEqual([true, false]);
  },
);

test('a call that waits at the barrier opens a connection', () => {
  const manual = new ManualCalls();
  manual.switchTo('none');
  manual.barrier.addWatch(WATCH);
  manual.put('a');
  expect(manual.links.opened).toBe(1);
});

test('a resent batch gives a write that has left it no time, however little the others have', async () => {
  using _ = StoppedClock.ofClients();
  const manual = await ManualCalls.withSession({ timeoutMs: 5 }, 2);
  const abort = new AbortController();
  manual.put('a', { signal: abort.signal });
  manual.put('b');
  abort.abort();
  manual.switchTo('leader');
  expect(manual.pending).toMatchObject([{ timeLeftMs: 5, writesLeftMs: [0, 5] }]);
});

test('aborted calls are released once they are most of the queue, and expired ones at once', async () => {
  using clock = StoppedClock.ofClients();
  const manual = new ManualCalls();
  const dropCompleted = vi.spyOn(CallQueues.prototype, 'dropCompleted');
  onTestFinished(() => dropCompleted.mockRestore());
  manual.switchTo('none');
  const aborts = Array.from({ length: 3 }, () => new AbortController());
  for (const { signal } of aborts) manual.get('aborted', { signal });
  manual.get('expired', { timeoutMs: 1 });
  const drops = aborts.map((abort) => {
    abort.abort();
    return dropCompleted.mock.calls.length;
  });
  expect(drops).toEqual([0, 0, 1]);
  clock.advance(1);
  await until('the timeout', () => manual.outcomes.has('expired'));
  expect(dropCompleted.mock.calls.length).toBeGreaterThan(1);
});

test('each new command keeps the session in use, but a query does not', async () => {
  using clock = StoppedClock.ofClients();
  const manual = await ManualCalls.withSession();
  for (const call of ['put', 'put', 'get', 'put'] as const) {
    clock.advance(20_000);
    manual[call]('a');
    await manual.respondToAll();
  }
  expect(manual.sent).toEqual(['put a', 'put a', 'get a', 'open', 'put a']);
});

test('a batch takes the position of its first write, by which load shedding searches the queue', async () => {
  using clock = StoppedClock.ofClients();
  const manual = await ManualCalls.withSession({}, 2);
  const onSent = vi.spyOn(Admission.prototype, 'onSent');
  onTestFinished(() => onSent.mockRestore());
  clock.advance(1);
  for (const key of 'ab') manual.put(key);
  const [batch, first] = onSent.mock.calls.map(([{ order, backlog, afterSentMs }]) => [
    order,
    backlog,
    afterSentMs,
  ]);
  expect([onSent.mock.calls[0]![0].size, batch]).toEqual([2, first]);
});
