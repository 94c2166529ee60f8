import type { QueueMetadata } from '../../../core/machine/features/queue/queue-metadata.ts';
import type { QueueResult } from '../../../core/machine/features/queue/queue-types.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import { makeSchedule } from '../../../lib/calendar/schedule.ts';
import type { SimulatedResponse } from '../calls.ts';
import { machineRecords } from '../machine-records.ts';
import { JOBS } from '../workloads/queue-workload.ts';
import type { World } from '../world.ts';
import { SimulatedJobRunner } from './simulated-job-runner.ts';

/** Clock offsets of the workers' hosts: correct, or off by minutes or by a day. */
const CLOCK_OFFSETS_MS: readonly number[] = [0, 0, 120_000, -120_000, 86_400_000, -86_400_000];
const SCHEDULES = [2_000, 3_000].map((everyMs) => makeSchedule({ everyMs }));
const WORKERS_MAX = 3;
/** Interval for polling whether the queue is paused, after the faults have stopped. */
const RESUME_POLL_INTERVAL_MS = 1_000;
/** Minimum number of jobs that the schedule must start after the faults have stopped. */
const TIMES_MIN = 2;

/** Starts job workers. Once the faults have stopped, they must finish all jobs and continue to run the schedule. */
export function driveJobRunners(world: World, random: SeededRandom): void {
  let times = 0;
  let isRefused = false;
  let isFinished = false;
  const onTime = ({ kind, ...response }: SimulatedResponse): void => {
    // A rejection means that the store is full.
    isRefused = kind === 'refused';
    const isSent = 'result' in response && (response.result as QueueResult).kind === 'sent';
    if (world.calmed && isSent) times++;
  };
  const programs = Array.from({ length: random.integer(1, WORKERS_MAX) }, () => {
    const options = { aheadMs: random.pick(CLOCK_OFFSETS_MS), schedules: SCHEDULES, onTime };
    return new SimulatedJobRunner(world, random.fork(), options);
  });
  world.readers.push(...programs);
  for (const program of programs) program.start();
  world.chores.push({
    name: 'all jobs are done',
    get isDone() {
      return (isRefused || times >= TIMES_MIN) && countOpen(world) === 0;
    },
    begin: () => resume(world, () => isFinished),
    stop: () => {
      isFinished = true;
      for (const program of programs) program.stop();
    },
  });
}

/** Returns the number of jobs that are neither finished nor dead-lettered. */
function countOpen(world: World): number {
  const counts = machineRecords(world.safety.reference.tree, 'kvorum-queue').get<readonly number[]>(
    `n${JOBS}`,
  );
  return (counts ?? []).slice(0, 4).reduce((sum, count) => sum + count, 0);
}

/**
 * Resumes the queue whenever it is paused, because the client that paused it may be gone. Keeps polling, because
 * in-flight requests may pause the queue again.
 */
function resume(world: World, isFinished: () => boolean): void {
  if (isFinished()) return;
  const metadata = machineRecords(world.safety.reference.tree, 'kvorum-queue').get<QueueMetadata>(`x${JOBS}`);
  const body = { kind: 'resume', queue: JOBS };
  if (metadata?.isPaused === true)
    world.clients[0]?.submit({ kind: 'command', machine: 'kvorum-queue', body }, () => undefined);
  world.events.after(RESUME_POLL_INTERVAL_MS * 1_000, () => resume(world, isFinished));
}
