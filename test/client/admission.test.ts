import { expect, test } from 'vitest';
import { Admission } from '../../src/client/calls/admission.ts';
import { clientSettings } from '../../src/client/options.ts';
import { StoppedClock } from '../support/stopped-clock.ts';

const TIMEOUT_MS = 5_000;

test('after an overload, one slow response does not cause load shedding', () => {
  using clock = StoppedClock.ofClients();
  const admission = new Admission(clientSettings({ endpoints: 'localhost:7001' }));
  const { nowMs } = clock;
  // The cluster is too busy for a call with only 1 ms left.
  admission.sent(1, 1, nowMs - 100);
  admission.onResponse(1);
  expect(admission.refusal({ inFlight: 1_000, waiting: 60_000 }, true, 1, nowMs)).toBeDefined();
  admission.sent(2, 1, nowMs - 100);
  admission.onResponse(2);
  for (let inFlight = 0; inFlight < 256; inFlight++) {
    expect(admission.refusal({ inFlight, waiting: 0 }, true, TIMEOUT_MS, nowMs)).toBeUndefined();
  }
});
