import type { IncomingMessage } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DAY_MS } from '../../src/lib/base/time-units.ts';
import { OpenRequest } from '../../src/service/requests/open-request.ts';

test('a request after a sleep has the current time, and an earlier one keeps its own', () => {
  const owner = { service: 'web', instance: 'a', nextSpan: () => '', tracer: undefined };
  const open = (): OpenRequest => new OpenRequest({ headers: {} } as IncomingMessage, 'id', owner);
  const [startMs, earlier] = [Date.now(), open()];
  vi.useFakeTimers({ toFake: ['Date'], now: startMs + DAY_MS });
  onTestFinished(() => void vi.useRealTimers());
  expect((open().describe().startMs - startMs) / DAY_MS).toBeCloseTo(1);
  expect((earlier.describe().startMs - startMs) / DAY_MS).toBeCloseTo(0);
  expect(earlier.describe().tookMs / DAY_MS).toBeCloseTo(0);
});
