import { expect, test } from 'vitest';
import { WaitMeter } from '../../../../src/core/replica/health/wait-meter.ts';

test.for([
  { what: 'a slow disk', ticksMs: [20, 40, 60, 80, 100], cpuMs: 0, diskMs: 100, processorMs: 0 },
  { what: 'a stopped process', ticksMs: [100], cpuMs: 0, diskMs: 20, processorMs: 80 },
  { what: "the node's own work", ticksMs: [100], cpuMs: 100, diskMs: 20, processorMs: 0 },
])('a write that is late because of $what has that cause', ({ ticksMs, cpuMs, diskMs, processorMs }) => {
  const meter = new WaitMeter(20);
  meter.tick(0, 0);
  meter.logWriteBegan(0);
  for (const nowMs of ticksMs) meter.tick(nowMs, cpuMs);
  meter.logWriteEnded(100);
  expect(meter.take(100)).toMatchObject({ diskMs, processorMs });
});

test('a write on the main thread counts for the disk, and a pause not for a state write', () => {
  const meter = new WaitMeter(20);
  meter.tick(0, 0);
  meter.stateWriteBegan();
  meter.wroteLog(60_000);
  meter.tick(60_000, 0);
  expect(meter.take(60_000)).toMatchObject({ diskMs: 60_000, processorMs: 0 });
  expect(meter.stateWaitMs).toBe(20);
});
