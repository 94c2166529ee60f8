import type { Command } from 'commander';
import { exitStatusOfSignal, UserProgram } from '../../../../cluster/programs/user-program.ts';
import { HOLDERS_MAX, LOCK_OWNER_LENGTH_MAX } from '../../../../src/core/machine/store/lock/lock-requests.ts';
import { TIMER_MS_MAX } from '../../../../src/lib/base/cap-timer-delays.ts';
import { checkArguments } from '../../../../src/lib/platform/programs.ts';
import { programConnection, connectedParent } from '../../../connection/connected-parent.ts';
import { dataCommand, type DataFlags, withClient } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { parsePause, parseTime, timeOption, wholeParser } from '../../../input/parsers.ts';
import { refuseVerbAsName } from '../../../input/refuse-verb-as-name.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { CommandFailure, reportFailure } from '../../../output/failure.ts';
import { note, releaseWarnings } from '../../../output/output.ts';

/** Grace period between SIGTERM and SIGKILL for the user's command, as a fraction of the lock's TTL. */
const GRACE_TTL_FRACTION = 0.05;

interface HoldFlags extends DataFlags {
  readonly ttl: number;
  readonly wait?: number;
  readonly permits?: number;
}

/** Adds `kvorum lock NAME -- COMMAND`. The long form `lock hold NAME` accepts any name, also that of a subcommand. */
export function addLockHoldCommand(parent: Command): void {
  const summary = 'Run a command while holding a lock; `lock NAME -- COMMAND` is short for this';
  const command = dataCommand(
    parent,
    'hold <name> <command...>',
    summary,
    [
      'npx kvorum lock backup -- ./backup.sh',
      'npx kvorum lock backup --wait 10s -- ./backup.sh   # gives up after 10 seconds',
      'npx kvorum lock backup --wait 0s -- ./backup.sh    # exits with 1 if the lock is held',
      'npx kvorum lock builds --permits 3 -- make         # at most three run at once',
    ],
    { isDefault: true },
  )
    .option('--wait <time>', 'how long to wait for the lock (default: until it is free)', parsePause)
    .option(
      '--permits <count>',
      'take one permit of a semaphore with this many; the smallest count among the holders applies (default: 1)',
      wholeParser(1, HOLDERS_MAX),
    )
    .addOption(
      timeOption('--ttl <time>', 'if this host dies, the next waiter gets the lock after this time', {
        parse: parseTime,
        usual: '10s',
      }),
    )
    .action((name: string, args: readonly string[], flags: HoldFlags) => runLocked(name, args, flags));
  refuseVerbAsName(parent, command, {
    list: 'lock list',
    show: 'lock show NAME',
    watch: 'lock show NAME',
    release: 'lock break NAME',
    acquire: 'lock NAME -- COMMAND',
  });
}

function lockTakenError(name: string): CommandFailure {
  const message = `the lock ${JSON.stringify(name)} is already held; nothing was run`;
  return new CommandFailure('LOCK_TAKEN', EXIT.notFoundOrFalse, message);
}

function runLocked(name: string, args: readonly string[], flags: HoldFlags): Promise<void> {
  checkArguments(args);
  return withClient(flags, async ({ client, call, signal }) => {
    await client.ready(call);
    const parent = connectedParent(programConnection(flags));
    if (flags.wait === undefined) releaseWarnings();
    const semaphore = client.locks.semaphore(name, flags.permits ?? 1);
    const lockOptions = {
      signal,
      ttlMs: flags.ttl,
      program: args.join(' ').slice(0, LOCK_OWNER_LENGTH_MAX),
    };
    await using lock =
      flags.wait === 0
        ? await semaphore.tryAcquire({ ...lockOptions, ...call })
        : await semaphore.acquire({
            ...lockOptions,
            ...(flags.wait !== undefined && { timeoutMs: flags.wait }),
          });
    if (lock === undefined) throw lockTakenError(name);
    const environment = { KVORUM_LOCK: name, KVORUM_LOCK_TOKEN: String(lock.token) };
    // Install the handler before spawning: the child may start, and a signal arrive, before this process runs again.
    let isStopped = false;
    context().onStopSignal((stop, isAgain) => {
      isStopped = true;
      program.forwardSignal(stop, isAgain);
    });
    releaseWarnings();
    const program = new UserProgram(args, { parent, environment });
    const failureStatus = await program.checkSpawn((error) => reportFailure(error, { json: flags.json }));
    if (failureStatus !== undefined) {
      context().setExitStatus(failureStatus);
      return;
    }
    const graceMs = Math.min(flags.ttl * GRACE_TTL_FRACTION, TIMER_MS_MAX);
    program.stopIfParentKilled(graceMs);
    const stop = (): void => {
      note(`lost the lock ${name}: stopping ${args[0]}`);
      program.kill('SIGTERM');
      setTimeout(() => program.kill('SIGKILL'), graceMs).unref();
    };
    lock.signal.addEventListener('abort', stop);
    if (lock.signal.aborted) stop();
    const [status, endedBy] = await program.ended;
    lock.signal.removeEventListener('abort', stop);
    const isLost = lock.signal.aborted;
    // Wait for the whole process group only after a stop signal or a lost lock. After a normal exit, a script's
    // background processes may keep running.
    if (isStopped || isLost) await program.waitForGroupExit(isLost ? graceMs : undefined);
    if (isLost) throw lock.signal.reason;
    // A command that a signal terminated counts as failed, even if this process sent the signal: its work is incomplete.
    context().setExitStatus(status ?? exitStatusOfSignal(endedBy, false));
  });
}
