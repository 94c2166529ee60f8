import { onTestFinished, expect, test } from 'vitest';
import { Deadlines } from '../../../src/client/calls/deadlines.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';

test('scanning for expired calls takes only a small share of the time', async () => {
  using clock = StoppedClock.ofClients();
  const scanMs = 2;
  const scannedMs: number[] = [];
  const deadlines = new Deadlines(() => {
    scannedMs.push(performance.now());
    clock.advance(scanMs);
    // Another call is due already.
    return clock.nowMs;
  });
  onTestFinished(() => deadlines.close());
  deadlines.add(clock.nowMs);
  await until('some scans', () => scannedMs.length >= 5);
  // The pauses are real, and a slow host only lengthens them.
  const pausesMs = scannedMs.slice(1).map((timeMs, at) => timeMs - (scannedMs[at] ?? 0));
  expect(Math.min(...pausesMs)).toBeGreaterThan(9 * scanMs);
});
