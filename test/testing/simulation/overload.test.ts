import { expect, test } from 'vitest';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { builtInSubject, driveOverload, execute } from '../../../src/testing/simulation/run.ts';
import { quietSwarm } from '../../../src/testing/simulation/schedule.ts';
import type { Swarm } from '../../../src/testing/simulation/swarm.ts';

test('a burst of calls fills the queues, and the cluster recovers afterwards', () => {
  const quiet = quietSwarm({ nodes: 3 });
  const swarm: Swarm = {
    ...quiet,
    clients: { ...quiet.clients, surplus: { afterMs: 2000, bursts: 3, everyMs: 500, burstCalls: 100 } },
    limits: {
      ...quiet.limits,
      queues: { ...quiet.limits.queues, pendingCommandsMax: 5, pendingQueriesMax: 3 },
    },
  };
  const subject = builtInSubject(swarm);
  const { failure, marks } = execute({ seed: 1 }, swarm, subject, (world) => {
    driveOverload(world, subject.workloads, new SeededRandom(Number(process.env['SEED'])));
    world.run(5000);
  });
  expect(failure).toBeUndefined();
  expect(marks).toHaveProperty(['refused: commands wait already']);
  expect(marks).toHaveProperty(['refused: queries wait already']);
});
