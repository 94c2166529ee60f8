import type { Command } from 'commander';
import {
  COMMAND_NOT_FOUND,
  exitStatusOfSignal,
  missingProgram,
} from '../../../../cluster/programs/user-program.ts';
import type { DefinedJob } from '../../../../src/client/jobs/define-job.ts';
import { type JobFailure, reasonOf } from '../../../../src/client/jobs/job-failure.ts';
import type { JobRun } from '../../../../src/client/jobs/job-run.ts';
import { HAS_STEPS } from '../../../../src/client/jobs/queue-worker.ts';
import { TIMER_MS_MAX } from '../../../../src/lib/base/cap-timer-delays.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { DAY_MS, SECOND_MS } from '../../../../src/lib/base/time-units.ts';
import { checkArguments, findProgram } from '../../../../src/lib/platform/programs.ts';
import { programConnection, connectedParent } from '../../../connection/connected-parent.ts';
import { dataCommand, type DataFlags, withClient } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { timeOption, timeParser } from '../../../input/parsers.ts';
import { reportFailure } from '../../../output/failure.ts';
import { formatTime, note, printDone } from '../../../output/output.ts';
import { KILL_GRACE_MS, runForJob } from './run-for-job.ts';

/** Time in ms after SIGKILL at which the worker stops waiting for a command to exit. */
const ABANDON_AFTER_KILL_MS = 1_000;
/** Maximum timeout of a command. It leaves headroom below the longest delay that a timer supports. */
const COMMAND_TIMEOUT_MS_MAX: number = TIMER_MS_MAX - DAY_MS;
/** Timeout of a single request to the cluster. The worker itself waits indefinitely. */
const REQUEST_TIMEOUT_MS = 5_000;

export interface WorkFlags extends DataFlags {
  readonly notice: number;
}

/** Adds a CLI command that runs a user's program for each job, with the shared flags `--timeout` and `--notice`. */
export function workCommand(
  parent: Command,
  usage: string,
  summary: string,
  examples: readonly string[],
): Command {
  const timeout = timeOption(
    '--timeout <time>',
    'a command that takes longer is terminated, and counts as failed',
    {
      parse: timeParser({ min: 1, max: COMMAND_TIMEOUT_MS_MAX }),
      usual: '1h',
    },
  );
  return dataCommand(parent, usage, summary, examples, { timeout }).addOption(
    timeOption('--notice <time>', 'grace period for running commands after SIGTERM or Ctrl-C', {
      parse: timeParser({ min: 0, max: COMMAND_TIMEOUT_MS_MAX }),
      usual: '25s',
    }),
  );
}

export interface CommandWork {
  /** Program and its arguments. */
  readonly command: readonly string[];
  readonly concurrency: number;
  readonly job: DefinedJob<unknown, unknown>;
  readonly inputOf: (run: JobRun) => Uint8Array;
  /** Called at the start, and after each run. */
  readonly onFree?: () => void;
}

/** Runs a command for each job until this process is stopped. */
export async function workByCommand(flags: WorkFlags, work: CommandWork): Promise<void> {
  const [name = ''] = work.command;
  // Check the program now. Otherwise a misspelled name would be noticed only at the first job, possibly days later.
  if (findProgram(name) === undefined) {
    reportFailure(missingProgram(name), { json: flags.json });
    context().setExitStatus(COMMAND_NOT_FOUND);
    return;
  }
  checkArguments(work.command);
  // Remove the listener limit, because each running command adds listeners to this process.
  process.setMaxListeners(0);
  const parent = connectedParent(programConnection(flags));
  await withClient({ ...flags, timeout: REQUEST_TIMEOUT_MS, follow: true }, async ({ client }) => {
    const { job, concurrency, onFree } = work;
    const { notice: noticeMs } = flags;
    const closing = new AbortController();
    const shared = { parent, queue: job.name, limitMs: flags.timeout, noticeMs };
    let running = 0;
    onFree?.();
    const handler = async (_: unknown, run: JobRun): Promise<void> => {
      running++;
      const input = work.inputOf(run);
      const options = { ...shared, input, closing: closing.signal };
      try {
        await reportRun(flags, job.name, run, () => runForJob(work.command, run, options));
      } finally {
        running--;
        if (!closing.signal.aborted) onFree?.();
      }
    };
    const stopMs = noticeMs + KILL_GRACE_MS + ABANDON_AFTER_KILL_MS;
    const onFailure = async ({ id, error, describeNext }: JobFailure): Promise<void> => {
      // The handler has not run for a job with steps, so nothing has reported its failure yet.
      const reason = reasonOf(error);
      if (reason === HAS_STEPS)
        printDone(
          flags,
          { event: 'failed', queue: job.name, id, reason },
          `${job.name} ${id} failed: ${reason}`,
        );
      if (flags.json !== true) note(`${job.name} ${id}: ${await describeNext()}`);
    };
    const worker = client.job(job).work(handler, { signals: false, concurrency, stopMs, onFailure });
    const forget = context().onStopSignal((signal, isAgain) => {
      if (isAgain) context().exit(exitStatusOfSignal(signal, false));
      closing.abort();
      if (running > 0)
        note(`running commands have ${formatTime(noticeMs)} to finish; a second signal terminates them`);
      void worker.close();
    });
    await worker.done.finally(forget);
  });
}

/** Reports the start and the outcome of a run. */
async function reportRun(
  flags: DataFlags,
  queue: string,
  { id, attempt, dueAt }: JobRun,
  action: () => Promise<void>,
): Promise<void> {
  const startMs = performance.now();
  const about = { queue, id, attempt };
  const times = attempt === 1 ? '' : `, attempt ${attempt}`;
  printDone(flags, { event: 'start', ...about, dueAt }, `${queue} ${id} starts${times}`);
  const took = (): { readonly tookMs: number } => ({ tookMs: Math.round(performance.now() - startMs) });
  try {
    await action();
  } catch (error) {
    const { message: reason } = error as Error;
    const isStopped = error instanceof StoreError && error.code === 'ABORTED';
    const [event, outcome] = isStopped ? ['stopped', 'is requeued'] : ['failed', 'failed'];
    printDone(flags, { event, ...about, ...took(), reason }, `${queue} ${id} ${outcome}: ${reason}`);
    throw error;
  }
  const { tookMs } = took();
  const time = tookMs < SECOND_MS ? `${tookMs}ms` : formatTime(tookMs);
  printDone(flags, { event: 'done', ...about, tookMs }, `${queue} ${id} is done after ${time}`);
}
