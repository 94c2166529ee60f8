import { expect, test } from 'vitest';
import { createRoot } from '../../../../src/core/machine/root/root.ts';
import { bootstrapConfiguration } from '../../../../src/core/raft/configuration.ts';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import { msgpackCodec } from '../../../../src/lib/codec/msgpack-codec.ts';
import { EventQueue } from '../../../../src/testing/simulation/event-queue.ts';
import { nodeConfig } from '../../../../src/testing/simulation/nodes/node-config.ts';
import {
  type SimulatedNodeDependencies,
  SimulatedNode,
} from '../../../../src/testing/simulation/nodes/simulated-node.ts';
import { Coverage } from '../../../../src/testing/simulation/reports/coverage.ts';
import { drawSwarm } from '../../../../src/testing/simulation/swarm.ts';

test('input that arrives while a node delivers its output is handled in the next turn', () => {
  const random = new SeededRandom(1);
  const swarm = { ...drawSwarm(random, { nodes: 1, faults: [] }), turnDelayUs: 0 };
  const order: string[] = [];
  const dependencies: SimulatedNodeDependencies = {
    events: new EventQueue(),
    swarm,
    coverage: new Coverage(),
    codec: msgpackCodec,
    coldRandom: new SeededRandom(1),
    isCalmed: () => false,
    unreadable: () => undefined,
    cpuRandom: random,
    started: () => undefined,
    timed: (root) => root,
    failed: () => undefined,
    interrupted: () => undefined,
    lost: () => undefined,
    turned: () => undefined,
    onRestore: (restored) => restored,
    say: (node) => {
      order.push('begins');
      if (order.length < 5) node.give({ kind: 'tick' });
      order.push('ends');
    },
  };
  const release = { config: nodeConfig(1, swarm), root: createRoot([]) };
  const members = bootstrapConfiguration([{ id: 1, address: 'node-1', incarnation: '' }]);
  const node = new SimulatedNode(1, () => release, dependencies, random, members);
  node.start();
  node.give({ kind: 'tick' });
  expect(order.length).toBeGreaterThanOrEqual(6);
  expect(order).toEqual(order.map((_, at) => (at % 2 === 0 ? 'begins' : 'ends')));
});
