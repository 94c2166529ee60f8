import { expect, test } from 'vitest';
import { execute, builtInSubject } from '../../../../src/testing/simulation/run.ts';
import { quietSwarm } from '../../../../src/testing/simulation/schedule.ts';

test('a healthy cluster that makes no progress is detected', () => {
  const swarm = quietSwarm({ nodes: 3 });
  const { failure } = execute({ seed: 1 }, swarm, builtInSubject(swarm), (world) => {
    // Drops every message, although no link faults are configured.
    world.network.send = (): void => undefined;
    world.run(60_000);
  });
  expect(failure?.property).toBe('progress of a connected quorum');
});

test('an idle cluster is not reported as making no progress', () => {
  const swarm = quietSwarm({ nodes: 3 });
  const { failure, marks } = execute({ seed: 1 }, swarm, builtInSubject(swarm), (world) => world.run(60_000));
  expect(failure).toBeUndefined();
  expect(marks['progress of a connected quorum']).toBeGreaterThan(0);
});
