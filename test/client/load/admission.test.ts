import { expect, test } from 'vitest';
import { Admission } from '../../../src/client/calls/admission.ts';
import { type Call, newCall } from '../../../src/client/calls/call.ts';
import { clientSettings } from '../../../src/client/options.ts';
import { QUEUES } from '../../../src/core/machine/features/queue/queue-requests.ts';
import { Queue } from '../../../src/lib/base/queue.ts';

const BUSY = { hasLeader: true, isIdle: false };
const ignore = () => undefined;

function putAt(startMs: number, bytes = 1) {
  const body = { kind: 'put', key: 'key', value: new Uint8Array(bytes) };
  return newCall('session-command', 'kv', body, { startMs, timeoutMs: 5_000 }, ignore, ignore);
}

test('refusals by the default of queueBytesMax do not keep it in force', () => {
  const admission = new Admission(clientSettings({ endpoints: '127.0.0.1:1' }));
  admission.update(BUSY, 0);
  admission.onTimeout(putAt(0), 5_000);
  expect(admission.refuseByWait(putAt(1_000), new Queue(), 5_000)).toBeDefined();
  admission.onQueued(putAt(5_000, 16 * 2 ** 20));
  const refusedMs = [6_000, 9_000, 12_000, 13_000].filter((nowMs) => {
    admission.update(BUSY, nowMs);
    return admission.refuseByBytes(putAt(nowMs), nowMs) !== undefined;
  });
  expect(refusedMs).toEqual([6_000, 9_000]);
  // A lasting overload is shed again without another timeout.
  expect(admission.refuseByWait(putAt(10_000), new Queue(), 13_000)).toBeDefined();
});

test('a call that is too late for a reply is refused, unless it is a retry, a renewal, or has waited for a leader', () => {
  const isRefused = (call: Call, { leaderMs = 0, nowMs = 4_950 } = {}) => {
    const admission = new Admission(clientSettings({ endpoints: '127.0.0.1:1' }));
    admission.update(BUSY, leaderMs);
    for (const sentMs of [nowMs - 200, nowMs - 100]) {
      const earlier = putAt(sentMs);
      admission.onSent(earlier, sentMs);
      admission.onReply(earlier, sentMs + 100);
    }
    return admission.refuseByWait(call, new Queue(), nowMs)?.code === 'TOO_BUSY';
  };
  const renewal = { ...putAt(0), machine: QUEUES, body: { kind: 'extend' } };
  expect([isRefused(putAt(0)), isRefused(putAt(0), { leaderMs: 50 })]).toEqual([true, true]);
  expect([
    isRefused(putAt(0), { nowMs: 4_850 }),
    isRefused({ ...putAt(0), request: 1 }),
    isRefused(renewal),
    isRefused(putAt(0), { leaderMs: 4_000 }),
  ]).toEqual([false, false, false, false]);
});
