/** Runs a user's program for the changes that a watch delivers. */

import { exitStatusOfSignal, UserProgram } from '../../cluster/programs/user-program.ts';
import type { Client } from '../../src/client/client.ts';
import type { StopSignal } from '../../src/lib/process/stop-signals.ts';
import {
  connectedParent,
  programConnection,
  type ProgramConnection,
} from '../connection/connected-parent.ts';
import { context } from '../context.ts';
import { EXIT } from '../output/exit-status.ts';
import { badUsage, reportFailure } from '../output/failure.ts';
import { note } from '../output/output.ts';
import { bursts } from './bursts.ts';
import { readRevision } from './read-revision.ts';
import { streamEvents, type StreamFlags } from './watch-stream.ts';

/** The input of one run of the program. */
export interface ProgramInput {
  readonly revision: number;
  /** Variables in addition to `KVORUM_REVISION`. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Its standard input; empty by default. */
  readonly value?: Uint8Array | undefined;
}

interface BurstFlags extends StreamFlags {
  readonly fromRev?: number;
  readonly withState?: boolean;
  /** Number of runs after which the command exits. */
  readonly limit?: number;
}

/** Returns how many operands follow `--`. */
export function countLiteralOperands(): number {
  const { args } = context();
  return args.includes('--') ? args.length - args.indexOf('--') - 1 : 0;
}

/** Runs a program once for each burst of changes, and with `--with-state` also at the start. */
export function runForBursts(
  program: readonly string[],
  flags: BurstFlags,
  open: (
    client: Client,
    options: { readonly fromRevision: number; readonly signal: AbortSignal },
  ) => AsyncIterable<{ readonly revision: number }>,
): Promise<void> {
  if (flags.fromRev !== undefined)
    throw badUsage(
      '--from-rev has no effect on a command that runs once for a burst of changes; --with-state runs it at the start',
    );
  const run = programRunner(program, programConnection(flags));
  let count = 0;
  return streamEvents(
    flags,
    (client, signal) =>
      bursts(
        {
          readRevision: () => readRevision(client, { signal, timeoutMs: Infinity }),
          watch: (fromRevision) => open(client, { fromRevision, signal }),
        },
        { withState: flags.withState === true },
      ),
    async (revision, { signal }) =>
      (await run({ revision }, signal)) ?? (++count === flags.limit ? EXIT.done : undefined),
  );
}

/**
 * Returns a handler that runs an executable. The watch stops if the executable cannot be started the first time. Later
 * failures are tolerated, since the file may be missing briefly while it is replaced.
 */
export function programRunner(
  program: readonly string[],
  connection: ProgramConnection,
): (input: ProgramInput, signal: AbortSignal) => Promise<number | undefined> {
  let hasStarted = false;
  return async (input, signal) => {
    const failureStatus = await runOnce(program, connection, input, signal);
    hasStarted ||= failureStatus === undefined;
    return hasStarted ? undefined : failureStatus;
  };
}

/**
 * Runs a program, and waits for it to exit. No shell is involved, so a key or value cannot inject commands. A failure is
 * reported, and the watch continues. Returns the shell exit status if the program cannot be started, and otherwise undefined.
 *
 * A stop signal is forwarded to the program, and this process exits only after the program has exited.
 *
 * @param interrupted - aborted by Ctrl-C. No program starts after that, even if more changes have arrived
 */
async function runOnce(
  args: readonly string[],
  connection: ProgramConnection,
  { revision, environment: variables, value = new Uint8Array() }: ProgramInput,
  interrupted: AbortSignal,
): Promise<number | undefined> {
  if (interrupted.aborted) return undefined;
  const environment = { ...variables, KVORUM_REVISION: String(revision) };
  let stoppedBy: StopSignal | undefined;
  const forget = context().onStopSignal((signal, isAgain) => {
    if (isAgain) context().exit(exitStatusOfSignal(signal, false));
    stoppedBy = signal;
    program.forwardSignal(signal);
  });
  const program = new UserProgram(args, { parent: connectedParent(connection, environment), input: value });
  try {
    const failureStatus = await program.checkSpawn(reportFailure);
    if (failureStatus !== undefined) return failureStatus;
    const [status, endedBy] = await program.ended;
    if (stoppedBy !== undefined) await program.waitForGroupExit();
    else if (status !== 0)
      note(`${args[0]} exited with ${endedBy ?? `status ${status}`} at revision ${revision}`);
  } finally {
    forget();
  }
  // Ctrl-C stops the watch gracefully. Any other signal is re-raised, and kills this process because its listener is gone.
  if (stoppedBy !== undefined && stoppedBy !== 'SIGINT') process.kill(process.pid, stoppedBy);
  return undefined;
}
