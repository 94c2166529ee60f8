import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { cases } from '../../../support/cases.ts';
import { SLOW_PARTS, slowDown } from '../partitions/slow-node.ts';
import { LoadedCluster } from './loaded-cluster.ts';

const RUNS = { numRuns: cases(24), plugins: [fc.unbiased()], endOnFailure: true };
const clusters = fc.record({ seed: fc.nat(), nodes: fc.constantFrom(3, 5) });
const faults = fc.record({ part: fc.constantFrom(...SLOW_PARTS), byMs: fc.integer({ min: 150, max: 500 }) });

test('one slow node stops slowing the cluster within 15 s, and is named with the cause', async () => {
  const property = fc.property(clusters, faults, fc.constantFrom(0, 0, 1), (options, { part, byMs }, nth) =>
    LoadedCluster.run(options, (cluster) => {
      const id = [cluster.leader, ...cluster.followers][nth]!;
      const { term } = cluster;
      slowDown(cluster.world, id, part, byMs);
      expect(cluster.leaderAfter(15_000)).not.toBe(id);
      expect(cluster.named).toEqual([`${id} ${part}`]);
      expect(cluster.putMsDuring(4000)).toBeLessThan(30);
      if (nth > 0) expect(cluster.term).toBe(term);
    }),
  );
  // In this example, a node stays busy for a fraction of a microsecond.
  await fc.assert(property, {
    ...RUNS,
    examples: [[{ seed: 913470304, nodes: 3 }, { part: 'disk', byMs: 490 }, 0]],
  });
});

test('equally slow nodes keep their leader, and none is named', async () => {
  const stalls = fc.record({ part: fc.constant('disk' as const), byMs: fc.integer({ min: 800, max: 3000 }) });
  const property = fc.property(clusters, fc.oneof(faults, stalls), (options, { part, byMs }) =>
    LoadedCluster.run(options, (cluster) => {
      const { term, world } = cluster;
      for (const id of world.endpoints) slowDown(world, id, part, byMs);
      world.run(15_000);
      expect(cluster.putMsDuring(8000)).toBeLessThan(Infinity);
      expect([cluster.term, cluster.named]).toEqual([term, []]);
    }),
  );
  await fc.assert(property, {
    ...RUNS,
    examples: [
      [
        { seed: 1, nodes: 3 },
        { part: 'disk', byMs: 2000 },
      ],
    ],
  });
});

test('slowness that ends within 6 s, or two hiccups, cause no handover and no alarm', async () => {
  const gaps = fc.integer({ min: 2000, max: 3500 });
  const property = fc.property(
    clusters,
    faults,
    fc.nat(500),
    gaps,
    (options, { part, byMs }, phaseMs, gapMs) =>
      LoadedCluster.run(options, (cluster) => {
        const { term, world, leader } = cluster;
        const expectNothingFor = (ms: number) => {
          for (let leftMs = ms; leftMs > 0; leftMs -= 500) {
            world.run(Math.min(500, leftMs));
            expect([cluster.term, cluster.named]).toEqual([term, []]);
          }
        };
        world.run(phaseMs);
        const heal = slowDown(world, leader, part, byMs);
        // Writes that have begun are still slow.
        expectNothingFor(6000 - 2 * byMs);
        heal();
        expectNothingFor(6000);
        for (const afterMs of [gapMs, 5000]) {
          world.node(leader).stallDisk(600);
          expectNothingFor(afterMs);
        }
      }),
  );
  await fc.assert(property, RUNS);
});
