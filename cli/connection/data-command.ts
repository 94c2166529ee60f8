/** Parts shared by all commands that talk to a cluster: flags, help page, client and exit status. */

import { relative } from 'node:path';
import { type Command, type CommandOptions, Option } from 'commander';
import type { Client } from '../../src/client/client.ts';
import { DEFAULT_DIRECTORY, DEFAULT_ENDPOINTS } from '../../src/client/default-endpoints.ts';
import type { ClientOptions, ConnectionEvent } from '../../src/client/options.ts';
import { addressesIn, withSource } from '../../src/client/target/resolve-target.ts';
import { StoreError } from '../../src/lib/base/errors.ts';
import { context } from '../context.ts';
import { parseTime, timeOption, timeoutOption } from '../input/parsers.ts';
import { EXIT_MEANINGS, exitStatusHelp } from '../output/exit-status.ts';
import { CommandFailure, describeFailure } from '../output/failure.ts';
import { addExamples, CONNECTION_GROUP } from '../output/help-page.ts';
import { note, releaseWarnings } from '../output/output.ts';
import { type AccessFlags, accessOf, addAccessFlags, commandTarget } from './access-flags.ts';
import { connectTo } from './connect-to.ts';
import { noteLoginTarget } from './note-login-target.ts';
import { resolveFromFlag } from './read-flags.ts';

/** Delay after which a command reports that it has not found the leader yet, in ms. */
const WAIT_NOTICE_DELAY_MS = 1_000;

const LOGIN_TLS_ADVICE =
  'Your saved login for this address requires TLS. If another cluster runs there now, remove the login with `npx kvorum logout`.';
const SERVER_CREDENTIALS_ADVICE =
  'This command does not use your login: give it --token-file, or --cert and --key.';

/** Flags of every command that talks to a cluster. */
export interface DataFlags extends AccessFlags {
  readonly endpoints: string;
  readonly json?: boolean;
  /** Timeout of a call, in ms. */
  readonly timeout: number;
  /** See `queueTimeoutOption`. */
  readonly queueTimeout?: number;
}

/** The client, abort signal and call options that a command receives. */
export interface CliContext {
  readonly client: Client;
  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal;
  /** Options for every client call: the timeout and the signal. */
  readonly call: { readonly timeoutMs: number; readonly signal: AbortSignal };
}

export interface DataCommandOptions extends CommandOptions {
  /** A custom `--timeout` option, for a command that waits for the cluster indefinitely. */
  readonly timeout?: Option;
  /** See `TargetRequest.skipsStopped`. */
  readonly skipsStopped?: boolean;
}

/** Adds a command with the common flags. Its help page ends with the examples and the exit statuses. */
export function dataCommand(
  parent: Command,
  usage: string,
  summary: string,
  examples: readonly string[],
  { timeout = defaultTimeoutOption(), skipsStopped = false, ...options }: DataCommandOptions = {},
): Command {
  const command = parent
    .command(usage, options)
    .summary(summary)
    .description(summary)
    .addOption(
      new Option('--endpoints <list>', 'addresses (host:port) of one or more nodes, separated by commas')
        .env('KVORUM_ENDPOINTS')
        .default(DEFAULT_ENDPOINTS)
        .helpGroup(CONNECTION_GROUP),
    )
    .addOption(timeout)
    .hook('preAction', (command) => {
      const isFlag = command.getOptionValueSource('endpoints') === 'cli';
      const endpoints = isFlag ? String(command.getOptionValue('endpoints')) : undefined;
      const target = commandTarget({ endpoints, skipsStopped });
      command.setOptionValue('target', target).setOptionValue('endpoints', target.endpoints);
    })
    .option('--json');
  return addExamples(addAccessFlags(command), examples, exitStatusHelp(EXIT_MEANINGS));
}

function defaultTimeoutOption(): Option {
  const summary = 'how long to wait for a response, such as 500ms, 5s or 1m';
  return timeoutOption(summary, '5s').env('KVORUM_TIMEOUT').helpGroup(CONNECTION_GROUP);
}

/** For commands that serve other processes' calls. It sets `queueTimeoutMs` of their clients. */
export function queueTimeoutOption(): Option {
  const summary = 'how long a request is queued in a lasting overload before it is refused';
  return timeOption('--queue-timeout <time>', summary, { parse: parseTime, usual: '1s' });
}

interface ClientFlags extends DataFlags {
  /** Whether the command keeps running until Ctrl-C. */
  readonly follow?: boolean;
  /** Client options of a command that serves until a signal. It handles signals itself, and needs its own credentials. */
  readonly server?: Pick<ClientOptions, 'name' | 'operator' | 'onConnection'>;
}

/** Connects, runs `action`, and closes the client. A failure gets the advice that fits this command. */
export async function withClient<Result>(
  flags: ClientFlags,
  action: (cli: CliContext) => Promise<Result>,
  onConnection: (event: ConnectionEvent) => void = () => undefined,
): Promise<Result> {
  const { server, timeout: timeoutMs } = flags;
  const signal = server === undefined ? abortOnInterrupt() : new AbortController().signal;
  noteLoginTarget(flags);
  const waiting = new LeaderWaitNotice(flags);
  const interactive: ClientOptions = {
    name: 'kvorum-cli',
    operator: true,
    awaitsSessionClose: false,
    onConnection: (event) => {
      waiting.onConnection(event);
      onConnection(event);
    },
  };
  // The token of a saved login would expire while a server runs.
  const own = server === undefined ? interactive : { ...server, token: undefined };
  let client: Client | undefined;
  try {
    client = await connectTo(flags.target, {
      timeoutMs,
      queueTimeoutMs: flags.queueTimeout,
      ...accessOf(flags),
      ...own,
    });
    if (flags.json !== true) noteSkipped(flags.endpoints, client);
    else if (server !== undefined || flags.follow === true)
      client.ready({ timeoutMs: Infinity }).then(releaseWarnings, () => undefined);
    return await action({ client, signal, call: { timeoutMs, signal } });
  } catch (error) {
    throw error instanceof StoreError ? await explain(error, flags) : error;
  } finally {
    waiting.end();
    await client?.close();
  }
}

/**
 * Sets a command's action, which runs with a client. `action` receives the client context, then the arguments and
 * flags.
 */
export function onCluster<Typed extends readonly unknown[]>(
  command: Command,
  action: (cli: CliContext, ...typed: Typed) => Promise<void>,
): void {
  command.action((...typed: Typed) =>
    withClient(command.opts<DataFlags>(), async (cli) => {
      await resolveFromFlag(command, cli);
      await action(cli, ...typed);
    }),
  );
}

function noteSkipped(named: string, { endpoints }: Client): void {
  const skipped = addressesIn(named).filter((address) => !endpoints.includes(address));
  if (skipped.length > 0) note(`skipping ${skipped.join(', ')}, which your login does not list`);
}

async function explain(error: StoreError, flags: ClientFlags): Promise<CommandFailure> {
  const { code, status, message, advice, outcome } = describeFailure(
    error.reason === 'no-status' ? withSource(error, flags.target) : error,
  );
  return new CommandFailure(code, status, message, (await adviceOn(error, flags)) ?? advice, outcome);
}

/** Returns advice that is more specific than the error's own; undefined if there is none. */
async function adviceOn(
  { code, reason }: StoreError,
  { target, server, ca, cert }: ClientFlags,
): Promise<string | undefined> {
  if (reason === 'no-tls' && target.login?.authorities !== undefined && (ca ?? cert) === undefined)
    return LOGIN_TLS_ADVICE;
  if (reason === 'unauthenticated' && server !== undefined) return SERVER_CREDENTIALS_ADVICE;
  if (code === 'NO_LEADER') return partitionAdvice({ target });
  const { endpoints, project, refusal } = target;
  if (code !== 'UNREACHABLE' || refusal !== undefined) return undefined;
  try {
    const { localAdvice } = await import('./local-advice.ts');
    return localAdvice(
      relative('.', project?.directory ?? DEFAULT_DIRECTORY),
      endpoints,
      project?.isPublished === true ? 'dev' : 'cluster start',
    );
  } catch {
    return undefined; // No advice: the local cluster's directory or the files of this Kvorum release cannot be read.
  }
}

/** Names the stored partition if the command uses a local cluster that has one. */
export async function partitionAdvice({ target }: Pick<DataFlags, 'target'>): Promise<string | undefined> {
  const local = await import('./local-advice.ts').catch(() => undefined);
  return local?.localPartitionAdvice(local.projectDirectoryOf(target) ?? DEFAULT_DIRECTORY, target.endpoints);
}

/** After `WAIT_NOTICE_DELAY_MS`, reports on stderr that the leader has not been found yet, and why. */
class LeaderWaitNotice {
  readonly #reasons = new Map<string, string>();
  #timer: NodeJS.Timeout | undefined;

  /** With `--json` nothing is printed: the program that reads the output learns of a failure at the end. */
  constructor({ json }: DataFlags) {
    if (json === true) return;
    this.#timer = setTimeout(() => this.#print(), WAIT_NOTICE_DELAY_MS);
    this.#timer.unref();
  }

  onConnection(event: ConnectionEvent): void {
    if (event.kind === 'connected' && event.leader) this.end();
    else if (event.kind === 'connected') this.#reasons.set(event.endpoint, 'is not the leader');
    else this.#reasons.set(event.endpoint, event.reason);
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #print(): void {
    if (this.#reasons.size === 0) return;
    const reasons = [...this.#reasons].map(([endpoint, reason]) => `${endpoint} (${reason})`);
    note(`still looking for the leader: ${reasons.join(', ')}`);
  }
}

/** Returns an AbortSignal that the first Ctrl-C aborts, for a graceful shutdown. A second Ctrl-C exits immediately. */
function abortOnInterrupt(): AbortSignal {
  const controller = new AbortController();
  context().onStopSignal(
    (_, isAgain) => {
      if (isAgain) context().exit(130);
      controller.abort();
    },
    ['SIGINT'],
  );
  return controller.signal;
}
