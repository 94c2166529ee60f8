import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { waitUntil } from '../../../../cluster/wait-until.ts';
import { type DefinedJob, defineJob } from '../../../../src/client/jobs/define-job.ts';
import { field } from '../../../../src/core/machine/framework/field.ts';
import type { WorkloadClient, Workload } from './workload.ts';

const KEY_MAX = 100;
/** A job whose effect is to put a key. */
export const EFFECT: DefinedJob<{ readonly key: string }, unknown> = defineJob('effect', {
  fields: { key: field.text({ max: KEY_MAX }) },
  attempts: 1_000,
});
/** Prefix of the keys that scheduled runs put. Each key ends with the time at which its run was due. */
export const RUN = 'job/run/';

const PROGRAM: string = fileURLToPath(new URL('job-program.ts', import.meta.url));
/** Schedule intervals, which alternate between releases of the worker. */
const EVERY_MS: readonly number[] = [2_000, 3_000];
const PAUSE_MS = 2_000;
const PAUSE_CHANCE = 0.005;
/** Lifetime of a worker process. Starting one costs as much CPU time as hundreds of calls. */
const LIFETIME_MS: readonly [min: number, max: number] = [5_000, 12_000];
/** A worker that cannot reach the cluster takes up to 9 s to exit. */
const EXIT_TIMEOUT_MS = 30_000;
const DONE_TIMEOUT_MS = 90_000;
/**
 * Workers are killed only in this part of each minute. Their jobs are redelivered after 30 s, which is before the end
 * of a run that lasts whole minutes. A very short run has no kills.
 */
const KILL_WINDOW_MS: readonly [from: number, to: number] = [10_000, 20_000];

/**
 * Each client sends jobs, and has a worker process that runs the jobs of all clients. Workers are paused, killed, and
 * replaced by the next release, which has a different schedule.
 */
export function jobsWorkload(seats: number): Workload {
  return {
    name: 'jobs',
    seats,
    async run(seat: WorkloadClient): Promise<void> {
      const begunMs = performance.now();
      let turn = 0;
      let program = new WorkerProcess(seat, 0);
      try {
        for (let release = 1; ; release++) {
          const endMs = performance.now() + seat.random.integer(...LIFETIME_MS);
          while (performance.now() < endMs && !seat.stopped) {
            await send(seat, `job/${seat.name}.${turn++}`);
            await seat.pause();
            if (seat.random.chance(PAUSE_CHANCE)) await program.pause();
          }
          const inMinuteMs = (performance.now() - begunMs) % 60_000;
          if (seat.stopped) return await finish(seat, program);
          // The next release starts before the previous one has exited.
          const former = program;
          program = new WorkerProcess(seat, release);
          if (inMinuteMs < KILL_WINDOW_MS[0] || inMinuteMs > KILL_WINDOW_MS[1]) await former.close();
          else former.kill();
        }
      } finally {
        program.kill();
      }
    },
  };
}

async function send({ client, call }: WorkloadClient, key: string): Promise<void> {
  await call({ op: 'send', key }, async () => ({ output: await client.job(EFFECT).send({ key }) }));
}

/** Waits until all jobs are done and the schedule has triggered one more run. */
async function finish({ client, call }: WorkloadClient, program: WorkerProcess): Promise<void> {
  const { revision } = await client.kv.put('job/end', '');
  await waitUntil({ what: 'the end of all jobs', timeoutMs: DONE_TIMEOUT_MS }, async () => {
    const counted = await call({ op: 'count', key: EFFECT.name, reads: true }, async () => {
      const { ready, delayed, received, behind } = await client.queue(EFFECT.name).counts();
      return { output: ready + delayed + received + behind };
    });
    return counted.output === 0 ? true : undefined;
  });
  const signal = AbortSignal.timeout(DONE_TIMEOUT_MS);
  for await (const { kind } of client.watch({ prefix: RUN, fromRevision: revision + 1, signal }))
    if (kind === 'put') break;
  await program.close();
}

class WorkerProcess {
  readonly #process: ChildProcess;
  readonly #onExit = (): void => void this.#process.kill('SIGKILL');

  constructor({ name, endpoints }: WorkloadClient, release: number) {
    const everyMs = EVERY_MS[release % EVERY_MS.length] ?? 0;
    this.#process = fork(PROGRAM, [name, String(everyMs), ...endpoints()]);
    process.on('exit', this.#onExit);
  }

  async pause(): Promise<void> {
    this.#process.kill('SIGSTOP');
    await sleep(PAUSE_MS);
    this.#process.kill('SIGCONT');
  }

  /** Shuts the worker down gracefully, as a deployment does. */
  async close(): Promise<void> {
    this.#process.kill('SIGTERM');
    if (this.#process.exitCode === null && this.#process.signalCode === null)
      await once(this.#process, 'exit', { signal: AbortSignal.timeout(EXIT_TIMEOUT_MS) });
  }

  kill(): void {
    this.#process.kill('SIGKILL');
    process.off('exit', this.#onExit);
  }
}
