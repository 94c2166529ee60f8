import { testFailures, testRefusals, testUndos } from './fault-scenarios.ts';
import { testChildren, testRetries, testSignals, testSteps } from './feature-scenarios.ts';
import type { Site } from './fixture.ts';
import {
  testLostFailures,
  testLostRaces,
  testPolledWaits,
  testSignalsInAll,
  testUnstoredResults,
} from './loss-scenarios.ts';
import { testChildRepairs, testConflicts } from './repair-scenarios.ts';

/** Registers the scenarios that hold on every kind of store. */
export function testScenarios(site: Site): void {
  const groups = [
    testFailures,
    testUndos,
    testRefusals,
    testSteps,
    testSignals,
    testChildren,
    testRetries,
    testChildRepairs,
    testConflicts,
    testLostRaces,
    testPolledWaits,
    testSignalsInAll,
    testLostFailures,
    testUnstoredResults,
  ];
  for (const register of groups) register(site);
}
