import { expect, test } from 'vitest';
import { Admission } from '../../../src/client/calls/admission.ts';
import { newCall } from '../../../src/client/calls/call.ts';
import { clientSettings } from '../../../src/client/options.ts';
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
