import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CLIENT_LIMITS, type ClientLimits } from '../../../src/node/clients/client-limits.ts';
import { Account } from '../../../src/node/costs/cost-history.ts';
import { encodeClientFrames } from '../../../src/wire/client-codec.ts';
import type { ClientFrame } from '../../../src/wire/frames.ts';
import { HELLO, MemoryConnection, resultOf } from './memory-connection.ts';

const PING = 0x89;
const PONG = 0x8a;
const hello: ClientFrame = { kind: 'hello', clusterId: undefined, client: 'a' };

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
    expect(memory.codes()).toEqual([]);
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

test('a client that does not read is closed once its output exceeds the limit', async () => {
  const memory = await connected({ bufferedBytesMax: 150_000 }, HELLO);
  const codesAfterReply = (): readonly unknown[] => {
    memory.connection.push(resultOf(100_000));
    memory.connection.flush();
    return memory.codes();
  };
  expect(Array.from({ length: 4 }, codesAfterReply)).toEqual([[], [], ['TOO_BUSY'], ['TOO_BUSY']]);
  expect(memory.connection.waiting).toBe(0);
});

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
