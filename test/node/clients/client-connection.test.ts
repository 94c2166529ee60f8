import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { HELLO, MemoryConnection, resultOf } from './memory-connection.ts';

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
