import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { CLIENT_LIMITS, type ClientLimits } from '../../../src/node/clients/client-limits.ts';
import { SharedEvents } from '../../../src/node/clients/shared-events.ts';
import { Account } from '../../../src/node/costs/cost-history.ts';
import { encodeClientFrames } from '../../../src/wire/client-codec.ts';
import type { ClientFrame } from '../../../src/wire/frames.ts';
import { decodeServerFrames, encodeServerFrames } from '../../../src/wire/server-codec.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { HELLO, MemoryConnection, resultOf } from './memory-connection.ts';

const PING = 0x89;
const PONG = 0x8a;
const hello: ClientFrame = { kind: 'hello', clusterId: undefined, client: 'a' };
const EVENTS_FRAME = { kind: 'watch-events', requests: [1], after: 0, revision: 1 } as const;

function sharedEvents({ sendBudget }: MemoryConnection, bytes: number): SharedEvents {
  return new SharedEvents(
    [{ revision: 1, machine: 'kv', kind: 'put', key: 'a', value: new Uint8Array(bytes) }],
    sendBudget,
  );
}

/** Returns a connection that has received these messages. Its timers move only with `vi.advanceTimersByTime`. */
async function connected(limits: Partial<ClientLimits>, ...messages: readonly Uint8Array[]) {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const memory = new MemoryConnection(limits);
  onTestFinished(() => {
    memory.socket.destroy();
    vi.useRealTimers();
  });
  for (const message of messages) memory.receive(message);
  await setImmediate();
  return Object.assign(memory, { codes: () => memory.errors.map((error) => error?.code) });
}

test.for<readonly [string, readonly ClientFrame[], readonly string[]]>([
  ['a hello and a ping', [hello, { kind: 'ping' }], []],
  ['a ping before the hello', [{ kind: 'ping' }, hello], ['PROTOCOL_VIOLATION']],
  ['a second hello', [hello, hello], ['PROTOCOL_VIOLATION']],
  ['no hello', [], ['TIMEOUT']],
])('after %s, only a greeted connection outlasts the hello timeout', async ([, frames, codes]) => {
  const memory = await connected({}, ...frames.map((frame) => encodeClientFrames([frame])));
  vi.advanceTimersByTime(CLIENT_LIMITS.helloMs);
  expect(memory.codes()).toEqual(codes);
  memory.connection.checkInvariants();
});

test.for([
  [HELLO.length, []],
  [HELLO.length - 1, ['FRAME_TOO_LARGE']],
] as const)(
  'with a frame limit of %i bytes, a hello closes with %j',
  async ([clientFrameBytesMax, codes]) => {
    expect((await connected({ clientFrameBytesMax }, HELLO)).codes()).toEqual(codes);
  },
);

test.for(['its hello', 'a short wait'])(
  'a refused connection is closed after %s, and not greeted',
  async (cause) => {
    const memory = await connected({});
    memory.connection.refuse('DENIED', 'no');
    expect([memory.codes(), vi.getTimerCount()]).toEqual([[], 1]);
    if (cause === 'its hello') memory.receive(HELLO);
    else vi.advanceTimersByTime(CLIENT_LIMITS.helloMs - 1);
    await setImmediate();
    expect([memory.codes(), memory.connection.greeted]).toEqual([['DENIED'], false]);
  },
);

test('a silent client gets pongs, a ping at each interval, and a timeout; each received byte restarts that', async () => {
  const memory = await connected({ receiptMs: 10, clientPingMs: 30, idleMs: 60 }, HELLO);
  memory.socket.drain(Infinity);
  const heartbeats = (length: number): readonly unknown[] =>
    Array.from({ length }, () => {
      memory.connection.keepAlive();
      return memory.socket.lastHeader;
    });
  expect(heartbeats(5)).toEqual([PONG, PONG, PONG, PING, PONG]);
  memory.socket.bytesRead++;
  expect(heartbeats(7)).toEqual([PONG, PONG, PONG, PING, PONG, PONG, PING]);
  expect(memory.codes()).toEqual([]);
  memory.connection.keepAlive();
  expect(memory.codes()).toEqual(['TIMEOUT']);
});

test.for([
  [50_000, ['TOO_BUSY']],
  [500_000, []],
] as const)(
  'with a budget of %i bytes, a stalled client closes with %j',
  async ([bufferedBytesTotalLow, codes]) => {
    const memory = await connected({ receiptMs: 10, stallMs: 20, bufferedBytesTotalLow }, HELLO);
    const { connection, sendBudget } = memory;
    connection.push(resultOf(100_000));
    connection.flush();
    for (let times = 0; times < 3; times++) connection.keepAlive();
    expect(memory.codes()).toEqual([]);
    connection.keepAlive();
    expect(memory.codes()).toEqual(codes);
    expect([sendBudget.isCrowded, memory.socket.isPaused()]).toEqual([false, false]);
    expect(sendBudget.share).toBe(Math.min(bufferedBytesTotalLow, CLIENT_LIMITS.bufferedBytesLow));
  },
);

test.for(['replies', 'events'])(
  'a client that does not read is closed once its %s exceed the limit',
  async (last) => {
    const memory = await connected({ bufferedBytesMax: 150_000 }, HELLO);
    const codesAfterReply = (_: unknown, at: number): readonly unknown[] => {
      if (last === 'events' && at >= 2) memory.connection.sendEvents(EVENTS_FRAME, sharedEvents(memory, 1));
      else memory.connection.push(resultOf(100_000));
      memory.connection.flush();
      return memory.codes();
    };
    expect(Array.from({ length: 4 }, codesAfterReply)).toEqual([[], [], ['TOO_BUSY'], ['TOO_BUSY']]);
    expect(memory.connection.waiting).toBe(0);
  },
);

test('requests are attributed to the caller that a server has named last', async () => {
  const memory = await connected({}, HELLO);
  const accounts = [];
  for (const name of ['shop', '', 'shop']) {
    memory.receive(encodeClientFrames([{ kind: 'caller', name }]));
    await setImmediate();
    accounts.push(memory.connection.account);
  }
  const labelOf = (name: string): string => new Account(name, memory.connection.client.principal).label;
  expect(accounts.map(({ label }) => label)).toEqual(['shop via a', 'a', 'shop via a'].map(labelOf));
  expect(accounts[2]).toBe(accounts[0]);
});

test('a slow client is read again once it has caught up, even if its last reply had no send callback', async () => {
  const memory = new MemoryConnection({ bufferedBytesLow: 40_000 });
  const { connection, socket } = memory;
  onTestFinished(() => void socket.destroy());
  memory.receive(HELLO);
  await setImmediate();
  // The long reply fits the send buffer. So the short one finds an empty queue, and is written without a callback.
  socket.drain(70_000);
  for (const bytes of [70_000, 60_000]) {
    connection.push(resultOf(bytes));
    connection.flush();
  }
  expect(connection.slow).toBe(true);
  await setImmediate();
  socket.drain(Infinity);
  await setImmediate();
  expect([connection.slow, socket.isPaused()]).toEqual([false, false]);
});

test('the frames of a message are announced, share its size, and end with one that closes the connection', async () => {
  const memory = await connected({});
  const log: unknown[] = [];
  Object.assign(memory.handler, {
    onMessage: ({ length }: readonly unknown[]) => log.push(`${length} frames`),
    onDecoded: () => log.push('decoded'),
    onStandby: (_: unknown, state: object) => log.push(state),
    onRequest: (_: unknown, { request }: { request: number }, bytes: number) => {
      log.push(bytes);
      if (request === 2) memory.connection.close('DENIED', 'no');
    },
  });
  const requests = encodeClientFrames([1, 2, 3].map((request) => ({ kind: 'unwatch', request })));
  memory.receive(encodeClientFrames([{ ...hello, client: 'x'.repeat(101) }, { kind: 'ping' }]));
  for (const message of [encodeClientFrames([{ kind: 'ping', isStandby: false }]), requests, requests])
    memory.receive(message);
  await setImmediate();
  const bytes = Math.ceil(requests.length / 3);
  expect(log).toEqual(['decoded', { isStandby: false }, 'decoded', '3 frames', bytes, bytes, 'decoded']);
  const { connection } = memory;
  expect([connection.name.length, connection.recipient]).toEqual([100, connection.account]);
  expect(connection.account.label).toContain(connection.name);
});

test('a close sends the pushed frames and one goodbye, and then nothing; a client that stays is cut off', async () => {
  const memory = await connected({}, HELLO);
  const { connection, socket } = memory;
  const onGone = vi.spyOn(memory.handler, 'onGone');
  const send = vi.spyOn(WebSocket.prototype, 'send');
  onTestFinished(() => send.mockRestore());
  connection.push({ kind: 'pong' });
  for (const code of ['DENIED', 'TIMEOUT'] as const) connection.close(code, 'no');
  connection.push({ kind: 'pong' });
  connection.sendEvents(EVENTS_FRAME, sharedEvents(memory, 10));
  expect(connection.flush()).toBe(0);
  connection.checkInvariants();
  const sent = send.mock.calls.map(([message]) => decodeServerFrames(message as Uint8Array));
  expect(sent).toMatchObject([[{ kind: 'pong' }, { kind: 'goodbye', code: 'DENIED' }]]);
  vi.advanceTimersByTime(999);
  expect(socket.destroyed).toBe(false);
  vi.advanceTimersByTime(1);
  await memory.closed;
  expect([memory.codes(), onGone.mock.calls.length]).toEqual([['DENIED'], 1]);
});

test.for([
  ['the end of its stream', null, undefined],
  ['an invalid WebSocket frame', Buffer.of(0x8f, 0x80, 0, 0, 0, 0), 'PROTOCOL_VIOLATION'],
  ['an endless WebSocket frame', Buffer.of(0x82, 0xff, 0, 0, 0, 1, ...new Uint8Array(8)), 'FRAME_TOO_LARGE'],
] as const)('a client that sends %s is gone, and leaves no timer', async ([, input, code]) => {
  const memory = await connected({});
  const onGone = vi.spyOn(memory.handler, 'onGone');
  memory.socket.push(input);
  if (input !== null) memory.socket.push(null);
  await memory.closed;
  expect([memory.codes(), onGone.mock.calls.length, vi.getTimerCount()]).toEqual([[code], 2, 0]);
});

test('updates that are not urgent leave at once after a pause, and otherwise every 20 ms', async () => {
  using clock = StoppedClock.ofServers();
  const { connection } = await connected({}, HELLO);
  const flush = vi.spyOn(connection, 'flush');
  const update = (): void => {
    connection.push({ kind: 'pong' });
    connection.flushSoon();
  };
  const flushesAfter = (ms: number): number => {
    clock.advance(ms);
    vi.advanceTimersByTime(ms);
    return flush.mock.calls.length;
  };
  update();
  expect(flushesAfter(0)).toBe(1);
  update();
  update();
  expect([vi.getTimerCount(), flushesAfter(19), flushesAfter(1)]).toEqual([1, 1, 2]);
  update();
  expect([connection.flush(), connection.flush()]).toEqual([
    encodeServerFrames([{ kind: 'pong' }]).length,
    0,
  ]);
  expect(flushesAfter(20)).toBe(4);
});

test.for(['reads', 'is closed'])(
  'a slow client pauses its watches and halves the share of others, until it %s',
  async (end) => {
    const memory = await connected({ bufferedBytesLow: 400_000, bufferedBytesTotalLow: 400_000 }, HELLO);
    const { connection, socket, sendBudget } = memory;
    const onSlow = vi.spyOn(memory.handler, 'onSlow');
    const sent = vi.spyOn(memory.handler.messages, 'sent');
    for (let count = 0; count < 7; count++) {
      connection.push(resultOf(70_000));
      connection.flush();
    }
    const state = () => [onSlow.mock.calls.map(([, isSlow]) => isSlow), sendBudget.share, socket.isPaused()];
    expect(state()).toEqual([[true], 200_000, true]);
    if (end === 'is closed') {
      connection.close('DENIED', 'no');
      socket.drain(Infinity);
      await setImmediate();
      expect(state()).toEqual([[true], 400_000, false]);
      return;
    }
    // It resumes at half of its share, when one message is left.
    for (let left = 6; left >= 1; left--) {
      expect(connection.slow).toBe(true);
      connection.keepAlive();
      socket.drain(70_000);
      await setImmediate();
      expect([connection.silentMs, sent.mock.calls.length]).toEqual([0, 7 - left]);
    }
    expect(state()).toEqual([[true, false], 400_000, false]);
  },
);

test('shared events follow the pushed frames, and count once against the budget while any connection queues them', async () => {
  const memory = await connected({ bufferedBytesLow: 60_000, bufferedBytesTotalLow: 75_000 }, HELLO);
  const { connection, socket, sendBudget } = memory;
  const count = vi.spyOn(sendBudget, 'count');
  const total = (): number => count.mock.calls.reduce((sum, [bytes]) => sum + bytes, 0) - connection.waiting;
  const events = sharedEvents(memory, 70_000);
  connection.push({ kind: 'pong' });
  connection.sendEvents(EVENTS_FRAME, events);
  expect(total()).toBe(events.encoded.bytes.length);
  connection.sendEvents(EVENTS_FRAME, events);
  connection.checkInvariants();
  expect([total(), connection.slow, connection.flush(), socket.writableCorked]).toEqual([
    events.encoded.bytes.length,
    true,
    0,
    0,
  ]);
  expect(connection.waiting).toBeLessThan(3_000);
  socket.drain(Infinity);
  await setImmediate();
  connection.checkInvariants();
  expect([total(), connection.slow, connection.waiting]).toEqual([0, false, 0]);
});

test("a connection caches the accounts of a server's last 64 callers", async () => {
  const memory = await connected({}, HELLO);
  const accountAfter = async (others: number): Promise<Account> => {
    const names = [...Array.from({ length: others }, (_, at) => `other ${at}`), 'shop'];
    memory.receive(encodeClientFrames(names.map((name) => ({ kind: 'caller', name }))));
    await setImmediate();
    return memory.connection.account;
  };
  const first = await accountAfter(0);
  expect([(await accountAfter(62)) === first, (await accountAfter(63)) === first]).toEqual([true, false]);
});

test('the send budget learns of each change of the queued bytes, however small', async () => {
  const { connection, sendBudget } = await connected({}, HELLO);
  const count = vi.spyOn(sendBudget, 'count');
  const buffered = vi.spyOn(WebSocket.prototype, 'bufferedAmount', 'get');
  onTestFinished(() => buffered.mockRestore());
  for (const bytes of [1, 1, 0]) {
    buffered.mockReturnValue(bytes);
    connection.keepAlive();
  }
  expect(count.mock.calls).toEqual([[1], [-1]]);
});
