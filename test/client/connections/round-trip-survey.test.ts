import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RoundTripSurvey } from '../../../src/client/connections/round-trip-survey.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';

test('the nearest link is the one with the fastest ping, in whatever order they are measured', async () => {
  using clock = StoppedClock.ofClients();
  const pings = fc.tuple(fc.nat(200), fc.nat(200), fc.nat(200));
  await fc.assert(
    fc.property(fc.array(pings, { minLength: 1 }), (links) => {
      const survey = new RoundTripSurvey();
      let nearest: readonly number[] = [];
      for (const pingsMs of links) {
        const link = { send: () => undefined };
        survey.measure(link);
        for (const pingMs of pingsMs) {
          clock.advance(pingMs);
          if (survey.onPong(link) === 'nearest') nearest = pingsMs;
        }
      }
      expect(nearest).toContain(Math.min(...links.flat()));
    }),
  );
});
