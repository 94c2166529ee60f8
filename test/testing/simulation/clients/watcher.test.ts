import { expect, test } from 'vitest';
import type { Input } from '../../../../src/core/replica/shared/input.ts';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import { Watcher } from '../../../../src/testing/simulation/clients/watcher.ts';
import { EventQueue } from '../../../../src/testing/simulation/event-queue.ts';
import { Coverage } from '../../../../src/testing/simulation/reports/coverage.ts';

/** Returns the kinds of input that a watcher sends to the only node within a minute. */
function sentInputKinds(seed: number, isCalm: boolean): readonly Input['kind'][] {
  const inputs: Input['kind'][] = [];
  const events = new EventQueue();
  const dependencies = {
    events,
    coverage: new Coverage(),
    endpoints: [1],
    sendInput: (_: number, input: Input): boolean => inputs.push(input.kind) > 0,
    requests: { newWatchId: () => inputs.length + 1 },
    safety: { reference: { compactedRevision: 0 } },
    calmed: isCalm,
  };
  const selection = { machine: 'kv', key: '', prefix: true };
  new Watcher('watch', selection, dependencies, new SeededRandom(seed)).connect();
  while (events.step(60e6));
  return inputs;
}

test('a simulated watcher sometimes pauses, but not after the faults have stopped', () => {
  const seeds = [1, 2, 3, 4, 5];
  expect(seeds.flatMap((seed) => sentInputKinds(seed, false))).toContain('watch-pause');
  const calm = seeds.flatMap((seed) => sentInputKinds(seed, true));
  expect(calm).toContain('watch');
  expect(calm).not.toContain('watch-pause');
});
