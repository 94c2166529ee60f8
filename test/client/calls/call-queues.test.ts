import { expect, test } from 'vitest';
import { CallQueues } from '../../../src/client/calls/call-queues.ts';
import { newCall } from '../../../src/client/calls/call.ts';

const TIMES = { startMs: 0, timeoutMs: 1_000 };

test('writes keep their order if only the first ones were resent, and are refused again', () => {
  const queues = new CallQueues(() => false);
  const writes = [1, 2, 3, 4].map((order) =>
    Object.assign(newCall('session-command', 'kv', {}, TIMES, String, String), { order, request: order }),
  );
  queues.pushFront(writes);
  const resent = [5, 6].map((request) => Object.assign(queues.writes.shift()!, { request }));
  queues.pushFront(resent);
  expect(queues.writes.items.map(({ order }) => order)).toEqual([1, 2, 3, 4]);
});
