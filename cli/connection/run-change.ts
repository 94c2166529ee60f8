import { Client } from '../../src/client/client.ts';
import { StoreError } from '../../src/lib/base/errors.ts';
import { withCommandEnvironment } from '../context.ts';
import { type ConfirmFlags, isConfirmed } from '../input/confirm.ts';
import { noteWarning } from '../output/output.ts';
import type { CliContext } from './data-command.ts';
import { DryRunChannel, UncheckedWrite } from './dry-run-channel.ts';

/** A client, and the options of its calls. */
export interface Connected {
  readonly client: Client;
  readonly call: Partial<CliContext['call']>;
}

/** The steps of a command that has the flags of `addConfirmFlags`. */
export interface ChangeSteps<Result> {
  /** Describes what will be lost: see `isConfirmed`. */
  readonly look: Parameters<typeof isConfirmed>[1];
  /** Makes the change with the client that it receives, and throws if the cluster refuses. It has no other effect. */
  readonly change: (cli: CliContext) => Promise<Result>;
  /** Prints the result of the real change. */
  readonly report: (result: Result) => void | Promise<void>;
}

/** Makes a change once it is confirmed. A dry run executes the same `change`, and so fails in the same way. */
export async function runChange<Result>(
  cli: CliContext,
  flags: ConfirmFlags,
  { look, change, report }: ChangeSteps<Result>,
): Promise<void> {
  await checkDryRun(cli, flags, change);
  if (await isConfirmed(flags, look)) await report(await change(cli));
}

/**
 * With `--dry-run`, runs `change` with a client whose writes the cluster only checks, and returns or throws what `change` does. If the
 * cluster cannot check them, or the user may not ask, it warns instead. Without the flag, it does nothing.
 */
export async function checkDryRun<Context extends Connected, Result>(
  connected: Context,
  { dryRun = false }: ConfirmFlags,
  change: (connected: Context) => Promise<Result>,
): Promise<Result | undefined> {
  return dryRun ? warnIfUnchecked(change(withDryRunClient(connected))) : undefined;
}

/** Returns the context with a client that changes nothing: see `DryRunChannel`. */
export function withDryRunClient<Context extends Connected>(connected: Context): Context {
  return {
    ...connected,
    client: withCommandEnvironment(
      () => new Client({}, new DryRunChannel(connected.client.channel, connected.call)),
    ),
  };
}

/** Awaits the writes of such a client. Returns undefined, with a warning, if they could not be checked. */
export async function warnIfUnchecked<Result>(writes: Promise<Result>): Promise<Result | undefined> {
  try {
    return await writes;
  } catch (error) {
    const isUnchecked =
      error instanceof UncheckedWrite || (error instanceof StoreError && error.code === 'DENIED');
    if (!isUnchecked) throw error;
    noteWarning(`the cluster may still refuse this command, which it could not check: ${error.message}`);
    return undefined;
  }
}
