import { expect, test } from 'vitest';
import { builtInMachines } from '../../../../src/node/built-in-machines.ts';
import { runSeed } from '../../../../src/testing/simulation/run.ts';
import type { Swarm } from '../../../../src/testing/simulation/swarm.ts';
import { BankWorkload } from '../../../../src/testing/simulation/workloads/bank-workload.ts';
import { bank } from '../../../../src/testing/simulation/workloads/bank.ts';

/** In a mixed run, custom commands are too rare to leave a slow follower with a backlog at a handover. */
function withBacklogs(swarm: Swarm): Swarm {
  const electionMs = swarm.electionTicksMin * swarm.tickMs;
  const enabled = ['slow-cpu', 'transfer', 'transfer', 'transfer'] as const;
  return {
    ...swarm,
    faults: { enabled, leaderBias: 0, everyMs: electionMs, lastsMaxMs: 3 * electionMs },
    clients: { ...swarm.clients, operationsPerSecond: 30, surplus: undefined },
  };
}

test('no handover pauses writes while followers are too slow for the custom commands', () => {
  let handovers = 0;
  for (let seed = 1; seed <= 10; seed++) {
    const { failure, marks } = runSeed(
      { seed, nodes: 3, seconds: 15, faults: ['slow-cpu', 'transfer'] },
      () => ({
        machines: [...builtInMachines(), bank],
        workloads: [new BankWorkload()],
        invariants: [],
        adapt: withBacklogs,
      }),
    );
    expect(failure, `seed ${seed}`).toBeUndefined();
    handovers += marks['voluntary handover'] ?? 0;
  }
  expect(handovers).toBeGreaterThan(10);
});
