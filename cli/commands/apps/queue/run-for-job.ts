import { exitStatusOfSignal, LastLine, UserProgram } from '../../../../cluster/programs/user-program.ts';
import type { ParentProcess } from '../../../../cluster/supervisor/parent-process.ts';
import type { JobRun } from '../../../../src/client/jobs/job-run.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { onAbort } from '../../../../src/lib/process/on-abort.ts';
import { sleep } from '../../../../src/lib/process/retry.ts';
import { durationText } from '../../../../src/lib/text/duration.ts';
import { reportFailure } from '../../../output/failure.ts';

/** Grace period between SIGTERM and SIGKILL for a command that must stop, in ms. */
export const KILL_GRACE_MS = 2_000;
/**
 * Time in ms to wait for this process's own stop signal after a command has exited on one. A service manager signals
 * both at about the same time.
 */
const SIGNAL_WINDOW_MS = 500;
const STOP_SIGNAL_STATUSES: readonly number[] = (['SIGTERM', 'SIGINT', 'SIGHUP'] as const).map((signal) =>
  exitStatusOfSignal(signal, false),
);

export interface CommandOptions {
  readonly parent: ParentProcess;
  readonly queue: string;
  readonly input: Uint8Array;
  /** Timeout after which the command counts as failed. */
  readonly limitMs: number;
  /** Aborted when this process shuts down. The command then has `noticeMs` to finish. */
  readonly closing: AbortSignal;
  readonly noticeMs: number;
}

/**
 * Runs a command with a queue message on its standard input. No shell is involved, so a message cannot inject commands. The
 * message is released only after the command has exited, so that no other host processes the message at the same time.
 *
 * @throws Error with the last line of standard error, if the command exits with a non-zero status
 * @throws StoreError ABORTED if the command exited because this process is shutting down
 */
export async function runForJob(
  command: readonly string[],
  run: JobRun,
  { parent, queue, input, limitMs, closing, noticeMs }: CommandOptions,
): Promise<void> {
  const environment = {
    KVORUM_QUEUE: queue,
    KVORUM_MESSAGE_ID: String(run.id),
    KVORUM_ATTEMPT: String(run.attempt),
    KVORUM_DUE_AT: run.dueAt.toISOString(),
  };
  const errors = new LastLine();
  const fields = { service: queue, job: run.id };
  // Use a separate process group, so that Ctrl-C does not reach the command and cut its grace period short.
  const options = { parent, environment, fields, input, errors, isOwnGroup: true };
  const program = new UserProgram(command, options);
  const failureStatus = await program.checkSpawn(reportFailure);
  if (failureStatus !== undefined) throw new Error(`${command[0]} cannot be started`);
  program.stopIfParentKilled(KILL_GRACE_MS);
  const stop = new CommandTerminator(program);
  const late = new StoreError('TIMEOUT', `the command took longer than ${durationText(limitMs)}`);
  stop.after(limitMs, late);
  stop.on(run.signal, () => stop.now(run.signal.reason as Error));
  stop.on(closing, () => stop.after(noticeMs, stoppedError()));
  const [status, endedBy] = await program.ended;
  const reason = await stop.end();
  if (status === 0) return;
  if (reason !== undefined) throw reason;
  const code = status ?? exitStatusOfSignal(endedBy, false);
  if (STOP_SIGNAL_STATUSES.includes(code) && (await isClosingSoon(closing))) throw stoppedError();
  throw new Error((await errors.read()) || `the command exited with ${endedBy ?? `status ${status}`}`);
}

/** Terminates a command when its time is up. */
class CommandTerminator {
  readonly #program: UserProgram;
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #unlisten: (() => void)[] = [];
  #reason: Error | undefined;
  #others: Promise<void> | undefined;

  constructor(program: UserProgram) {
    this.#program = program;
  }

  on(signal: AbortSignal, listener: () => void): void {
    if (signal.aborted) listener();
    else this.#unlisten.push(onAbort(signal, listener));
  }

  after(timeMs: number, reason: Error): void {
    this.#timers.push(setTimeout(() => this.now(reason), timeMs));
  }

  now(reason: Error): void {
    if (this.#reason !== undefined) return;
    this.#reason = reason;
    this.#program.kill('SIGTERM');
    this.#others = this.#program.waitForGroupExit(KILL_GRACE_MS);
  }

  /** If the command was terminated, waits for its child processes and returns the reason for the termination. */
  async end(): Promise<Error | undefined> {
    for (const timer of this.#timers) clearTimeout(timer);
    for (const unlisten of this.#unlisten) unlisten();
    await this.#others;
    return this.#reason;
  }
}

function stoppedError(): StoreError {
  return new StoreError('ABORTED', 'the command was stopped with its worker');
}

async function isClosingSoon(closing: AbortSignal): Promise<boolean> {
  await sleep(SIGNAL_WINDOW_MS, { signal: closing });
  return closing.aborted;
}
