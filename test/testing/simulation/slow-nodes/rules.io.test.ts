import { expect, test } from 'vitest';
import { LEADER } from '../../../../src/core/machine/features/leader/leader-requests.ts';
import { MAINTENANCE_MODE } from '../../../../src/core/machine/features/maintenance/maintenance-requests.ts';
import { readRootState } from '../../../../src/core/machine/framework/root-records.ts';
import { slowDown } from '../partitions/slow-node.ts';
import { LoadedCluster } from './loaded-cluster.ts';

const DETECTED_MS = 12_000;

function prefer(cluster: LoadedCluster, id: number): void {
  cluster.command(LEADER, { kind: 'prefer', members: [id], afterMs: 1000 });
}

test('a second slow leader waits for the cooldown, but not if its state writes hang', () =>
  LoadedCluster.run({ slowNodes: { slowHandoverMs: 30_000 } }, (cluster) => {
    const { world } = cluster;
    const heal = slowDown(world, cluster.leader, 'disk', 300);
    const second = cluster.leaderAfter(DETECTED_MS);
    heal();
    slowDown(world, second, 'disk', 300);
    expect(cluster.leaderAfter(22_000)).toBe(second);
    const third = cluster.leaderAfter(8000);
    expect(third).not.toBe(second);
    prefer(cluster, third);
    world.detectors.get(third)!.meter.stateWriteBegan();
    expect([second, third]).not.toContain(cluster.leaderAfter(15_000));
    expect(cluster.named).toContain(`${third} state`);
  }));

test('a leader stays while its state writes advance, or those of all nodes hang', () =>
  LoadedCluster.run({}, (cluster) => {
    const { world, leader, term } = cluster;
    for (let write = 0; write < 3; write++) {
      world.detectors.get(leader)!.meter.stateWriteBegan();
      world.run(4000);
    }
    expect(cluster.named).toEqual([]);
    for (const id of world.endpoints) world.detectors.get(id)!.meter.stateWriteBegan();
    world.run(DETECTED_MS);
    expect([cluster.term, cluster.named]).toEqual([term, ['1 state', '2 state', '3 state']]);
  }));

test('a preferred leader stays despite distance', () =>
  LoadedCluster.run({}, (cluster) => {
    const { world, leader, term } = cluster;
    prefer(cluster, leader);
    slowDown(world, leader, 'link', 200);
    expect([cluster.leaderAfter(DETECTED_MS), cluster.term]).toEqual([leader, term]);
  }));

test.for(['disk', 'processor'] as const)(
  'a preferred leader with a slow %s leads only once it is fast',
  (part) =>
    LoadedCluster.run({}, (cluster) => {
      const { world, leader, term } = cluster;
      prefer(cluster, leader);
      const heal = slowDown(world, leader, part, 150);
      expect(cluster.leaderAfter(15_000)).not.toBe(leader);
      expect(cluster.term).toBe(term + 1);
      heal();
      expect([cluster.leaderAfter(15_000), cluster.named]).toEqual([leader, []]);
    }),
);

test('a preferred leader with a slow disk does not return while no write shows its speed', () =>
  LoadedCluster.run({}, (cluster) => {
    const { world, leader } = cluster;
    prefer(cluster, leader);
    slowDown(world, leader, 'disk', 150);
    expect(cluster.leaderAfter(15_000)).not.toBe(leader);
    cluster.isIdle = true;
    expect(cluster.leaderAfter(30_000)).not.toBe(leader);
  }));

test('a distant node raises no alarm, and keeps a transferred leadership until its round trips increase', () =>
  LoadedCluster.run(
    {},
    (cluster) => {
      if (cluster.leader === 3) cluster.transfer(1);
      cluster.transfer(3);
      expect([cluster.leaderAfter(DETECTED_MS), cluster.named]).toEqual([3, []]);
      slowDown(cluster.world, 3, 'link', 250);
      expect(cluster.leaderAfter(DETECTED_MS)).not.toBe(3);
    },
    (world) => slowDown(world, 3, 'link', 150),
  ));

test('no successor is low on space or in maintenance', () =>
  LoadedCluster.run({}, (cluster) => {
    const { world, leader, term } = cluster;
    const [full, held] = cluster.followers;
    world.node(full!).setCapacity('low');
    cluster.command(MAINTENANCE_MODE, { kind: 'hold', member: held, forMs: 600_000, reason: '' });
    slowDown(world, leader, 'disk', 300);
    world.run(DETECTED_MS);
    world.node(leader).setCapacity('low');
    expect([cluster.leaderAfter(1000), cluster.term]).toEqual([leader, term]);
    world.node(leader).setCapacity('ample');
    cluster.command(MAINTENANCE_MODE, { kind: 'release', member: held });
    expect(cluster.leaderAfter(3000)).toBe(held);
  }));

test('limits of 0 turn the detection off', () =>
  LoadedCluster.run({ slowNodes: { slowNodeFactor: 0, stateStallMs: 0 } }, (cluster) => {
    const { world, leader } = cluster;
    slowDown(world, leader, 'disk', 300);
    world.detectors.get(leader)!.meter.stateWriteBegan();
    expect([cluster.leaderAfter(DETECTED_MS), cluster.named]).toEqual([leader, []]);
  }));

test('nodes whose syncs outlast the election timeout elect a leader', () =>
  LoadedCluster.run({}, (cluster) => {
    const { world, leader } = cluster;
    for (const id of world.endpoints) slowDown(world, id, 'disk', 2000);
    world.perform({ kind: 'crash', target: leader, downMs: Infinity });
    expect(world.runUntil(() => cluster.leader > 0, 8000)).toBe(true);
  }));

test('log time skips a stall of all disks', () =>
  LoadedCluster.run({}, ({ world }) => {
    const logMs = (): number => readRootState(world.safety.reference.tree).timeMs;
    const beforeMs = logMs();
    for (const node of world.nodes) node.stallDisk(8000);
    const leader = world.leader!.id;
    world.run(10_000);
    expect(world.leader?.id).toBe(leader);
    expect(logMs() - beforeMs).toSatisfy((ms: number) => ms > 2000 && ms < 4000);
  }));

test('a preferred leader that has returned hands over again, despite its own cooldown', () => {
  LoadedCluster.run({}, (cluster) => {
    const { world, leader } = cluster;
    cluster.command('kvorum-leader', { kind: 'prefer', members: [leader], afterMs: 30_000 });
    const heal = slowDown(world, leader, 'disk', 300);
    expect(cluster.leaderAfter(15_000)).not.toBe(leader);
    heal();
    expect(cluster.leaderAfter(45_000)).toBe(leader);
    slowDown(world, leader, 'disk', 300);
    expect(cluster.leaderAfter(15_000)).not.toBe(leader);
  });
});
