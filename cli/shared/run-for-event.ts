import { exitStatusOfSignal, UserProgram } from '../../cluster/programs/user-program.ts';
import type { KvEvent } from '../../src/client/kv/key-value.ts';
import type { StopSignal } from '../../src/lib/process/stop-signals.ts';
import { context } from '../context.ts';
import { toLine } from '../output/bytes-text.ts';
import { reportFailure } from '../output/failure.ts';
import { note } from '../output/output.ts';

/**
 * Runs a program for a key change, and waits for it to exit. No shell is involved, so a key or value cannot inject commands.
 * The value is passed on standard input, and the other event fields in environment variables. A failure is reported, and the
 * watch continues. Returns the shell exit status if the program cannot be started, and otherwise undefined.
 *
 * A stop signal is forwarded to the program, and this process exits only after the program has exited.
 *
 * @param interrupted - aborted by Ctrl-C. No program starts after that, even if more changes have arrived
 */
export async function runForEvent(
  name: string,
  event: KvEvent,
  interrupted: AbortSignal,
): Promise<number | undefined> {
  if (interrupted.aborted) return undefined;
  const { kind, keyBytes, revision, version, value = new Uint8Array() } = event;
  const environment = {
    KVORUM_EVENT: kind,
    KVORUM_KEY: toLine(keyBytes),
    KVORUM_REVISION: String(revision),
    KVORUM_KEY_VERSION: String(version),
  };
  let stoppedBy: StopSignal | undefined;
  const forget = context().onStopSignal((signal, isAgain) => {
    if (isAgain) context().exit(exitStatusOfSignal(signal, false));
    stoppedBy = signal;
    program.forwardSignal(signal);
  });
  const program = new UserProgram([name], { parent: context(), environment, input: value });
  try {
    const fault = await program.checkSpawn(reportFailure);
    if (fault !== undefined) return fault;
    const [status, endedBy] = await program.ended;
    if (stoppedBy !== undefined) await program.waitForGroupExit();
    else if (status !== 0)
      note(`${name} exited with ${endedBy ?? `status ${status}`} at revision ${revision}`);
  } finally {
    forget();
  }
  // Ctrl-C stops the watch gracefully. Any other signal is re-raised, and kills this process because its listener is gone.
  if (stoppedBy !== undefined && stoppedBy !== 'SIGINT') process.kill(process.pid, stoppedBy);
  return undefined;
}
