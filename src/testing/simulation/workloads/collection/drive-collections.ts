import {
  firstTask,
  readCollection,
} from '../../../../core/machine/features/collection/collection-records.ts';
import { COLLECTIONS } from '../../../../core/machine/features/collection/collection-requests.ts';
import type { SeededRandom } from '../../../../lib/base/seeded-random.ts';
import { checkLiveQuery } from '../../checkers/collection/collection-reads.ts';
import { checkIndexRecords } from '../../checkers/collection/index-records.ts';
import { Watcher } from '../../clients/watcher.ts';
import { drawFault } from '../../faults/actions.ts';
import { machineRecords } from '../../machine-records.ts';
import { repeatUntilCalm } from '../../repeat-until-calm.ts';
import type { Subject } from '../../subject.ts';
import type { World } from '../../world.ts';
import { CollectionWorkload } from './collection-workload.ts';
import { OPEN_TICKETS, TICKETS } from './tickets.ts';

/** Mean time between two operations. The share that a workload gets of a run's calls would rarely fill a collection. */
const OPERATION_EVERY_MS = 500;
/** The tickets and their history fill some 100 kB, and a snapshot in smaller chunks is slow to simulate. */
const SNAPSHOT_CHUNK_BYTES_MIN = 4_000;
const FAULT_CHANCE = 0.6;
const FAULT_DELAY_MAX_MS = 100;

/** Adds collections to a system under test: their workload, a live query, and faults that are aimed at backfills. */
export function withCollections(subject: Subject): Subject {
  const workload = new CollectionWorkload();
  return {
    ...subject,
    workloads: [...subject.workloads, workload],
    invariants: [
      ...subject.invariants,
      {
        name: 'indexes of each node',
        isForEveryNode: true,
        check: (records) => void checkIndexRecords(machineRecords(records, COLLECTIONS)),
      },
    ],
    adapt(drawn) {
      const swarm = subject.adapt?.(drawn) ?? drawn;
      const snapshotChunkBytes = Math.max(swarm.limits.snapshotChunkBytes, SNAPSHOT_CHUNK_BYTES_MIN);
      return { ...swarm, limits: { ...swarm.limits, snapshotChunkBytes } };
    },
    drive(world, random) {
      subject.drive?.(world, random.fork());
      workload.coverage = world.coverage;
      workload.isCalm = () => world.calmed;
      workload.onDeployed = () => injectFault(world, random);
      driveClients(world, workload, random.fork());
      driveLiveQuery(world, random.fork());
      awaitTasks(world);
    },
  };
}

/** Sends each call through another client, so that the calls of one operation race. */
function driveClients(world: World, workload: CollectionWorkload, random: SeededRandom): void {
  const drawDelayUs = (): number => random.integer(0, 2 * OPERATION_EVERY_MS) * 1_000;
  repeatUntilCalm(world, drawDelayUs, () => {
    if (!world.clients.some(({ overloaded }) => overloaded))
      workload.next(random, (call, done) => random.pick(world.clients).submit(call, done));
  });
}

/** A backfill takes only a few log entries, so few of the run's other faults begin during one. */
function injectFault(world: World, random: SeededRandom): void {
  if (!random.chance(FAULT_CHANCE)) return;
  world.events.after(random.integer(0, FAULT_DELAY_MAX_MS) * 1_000, () => {
    const tickets = readCollection(machineRecords(world.safety.reference.tree, COLLECTIONS), TICKETS);
    if (world.calmed || tickets?.indexes.some(({ state }) => state === 'building') !== true) return;
    const fault = drawFault(random, world.swarm);
    if (fault === undefined) return;
    world.coverage.count('backfill met a fault');
    world.perform(fault);
  });
}

function driveLiveQuery(world: World, random: SeededRandom): void {
  const { coverage, safety } = world;
  const { collection, index, from, to } = OPEN_TICKETS.span;
  const start = `${collection}#${index.name}#`;
  const selection = { machine: COLLECTIONS, key: start + from, to: start + to, prefix: false };
  const watcher = new Watcher('live query', selection, world, random);
  let reached = 0;
  // The chore only notes the revision up to which all events must have arrived when the run ends.
  const stop = (): void => void (reached = safety.reference.revision);
  world.chores.push({ name: 'live query', isDone: true, begin: () => undefined, stop });
  world.readers.push({
    take: () => undefined,
    nodeDown: (node) => watcher.nodeDown(node),
    check(expected) {
      for (const record of watcher.records(reached)) {
        checkLiveQuery(record, expected);
        if (record.events.length > 0) coverage.count('live query changed', record.events.length);
      }
    },
  });
  watcher.connect();
}

function awaitTasks(world: World): void {
  const records = machineRecords(world.safety.reference.tree, COLLECTIONS);
  world.chores.push({
    name: 'backfills, expirations and drops finish',
    get isDone() {
      return firstTask(records) === undefined;
    },
    begin: () => undefined,
    stop: () => undefined,
  });
}
