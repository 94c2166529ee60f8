/** Simulated runs in which voters are unresponsive for long enough to be replaced by spares. */

import { SPARE_AFTER_MS } from '../../../../src/core/machine/features/spare/spare-requests.ts';
import { NO_CONFIGURATION } from '../../../../src/core/raft/configuration.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import { drawFault, type FaultAction } from '../../../../src/testing/simulation/faults/actions.ts';
import { linksAcross } from '../../../../src/testing/simulation/faults/links.ts';
import { execute, builtInSubject, type RunResult } from '../../../../src/testing/simulation/run.ts';
import { quietSwarm } from '../../../../src/testing/simulation/schedule.ts';
import { drawSwarm, FAULT_KINDS, type FaultKind } from '../../../../src/testing/simulation/swarm.ts';
import { claim } from '../../../../src/testing/simulation/violation.ts';
import { KvWorkload } from '../../../../src/testing/simulation/workloads/kv-workload.ts';
import type { World } from '../../../../src/testing/simulation/world.ts';

export interface SpareRunOptions {
  readonly seed: number;
  /** Number of voters, which stays the same. */
  readonly nodes: number;
}

const SPARES = 2;
const STEPS = 60;
/** Faults of these runs. There are no manual membership changes, so spares alone maintain the number of voters. */
const FAULTS: readonly FaultKind[] = FAULT_KINDS.filter((kind) => kind !== 'membership');
const DOWN_MS = { min: 100, max: 4 * SPARE_AFTER_MS.min };

/** Runs a cluster with spares while nodes crash, pause and are partitioned, and checks the result. */
export function runSpares({ seed, nodes }: SpareRunOptions): RunResult {
  const random = new SeededRandom(seed);
  const isQuiet = random.chance(0.5);
  const swarm = isQuiet ? quietSwarm({ nodes }) : drawSwarm(random, { nodes, faults: FAULTS });
  const stepMs = Math.max(1_000, swarm.electionTicksMin * swarm.tickMs);
  const workload = new KvWorkload({ keys: 3, readShare: 0.5, valueBytesMax: 20 });
  const { machines } = builtInSubject(swarm);
  return execute({ seed }, swarm, { machines, workloads: [workload], invariants: [] }, (world) => {
    world.run(4 * stepMs);
    for (let step = 0; step < STEPS; step++) {
      if (world.nodes.length < nodes + SPARES || random.chance(0.1)) addLearner(world);
      offer(world, random);
      const other = isQuiet || random.chance(0.5) ? undefined : drawFault(random, swarm);
      if (random.chance(0.3)) world.perform(other ?? drawSilence(random, world));
      workload.next(random, (call, done) => world.clients[0]?.submit(call, done));
      world.run(stepMs);
    }
    const [{ voters } = NO_CONFIGURATION] = world.configurations();
    claim(voters.length === nodes, 'spares keep the size', () => `the voters are ${voters.join(', ')}`);
  });
}

function addLearner(world: World): void {
  const { leader } = world;
  const { nextId: id = 0, members } = leader?.replica?.configuration ?? {};
  if (leader === undefined || members === undefined || members.size > 2 * SPARES + 5) return;
  world.addNode(id);
  const member = { id, address: `node-${id}`, incarnation: `incarnation-${id}` };
  const change = { changes: [{ kind: 'add-learner', member } as const], transition: 'auto' } as const;
  world.administer(
    leader.id,
    (caller) => ({ kind: 'change-members', caller, change }),
    () => undefined,
  );
}

/** Offers a learner as a spare, or occasionally an arbitrary node. */
function offer(world: World, random: SeededRandom): void {
  const learners = world.leader?.replica?.configuration.learners ?? [];
  const member = random.chance(0.1) || learners.length === 0 ? 1 : random.pick(learners);
  const afterMs = SPARE_AFTER_MS.min * random.integer(1, 2);
  const body = { kind: 'offer', member, afterMs, dryRun: random.chance(0.05) };
  world.clients[1]?.submit({ kind: 'command', machine: 'kvorum-spare', body });
}

/** Draws a fault that makes nodes unresponsive, usually a single voter. */
function drawSilence(random: SeededRandom, world: World): FaultAction {
  const lastsMs = random.integer(DOWN_MS.min, DOWN_MS.max);
  const ids: readonly NodeId[] = world.nodes.map(({ id }) => id);
  const target = random.chance(0.2) ? 'leader' : random.pick(ids);
  switch (random.integer(1, 8)) {
    case 1:
    case 2:
      return { kind: 'crash', target, downMs: lastsMs };
    case 3:
      return { kind: 'pause', target, lastsMs };
    case 4:
      return { kind: 'stall', target, lastsMs };
    case 5:
      return { kind: 'power-cut', downMs: lastsMs / 4 };
    case 6: {
      const links = linksAcross(ids, new Set(ids.filter(() => random.chance(0.5))));
      return { kind: 'partition', links, lastsMs };
    }
    case 7:
      return { kind: 'membership', change: 'transfer', count: 1, transition: 'auto', when: 'now' };
    default:
      return { kind: 'isolate', target, direction: random.pick(['both', 'both', 'in', 'out']), lastsMs };
  }
}
