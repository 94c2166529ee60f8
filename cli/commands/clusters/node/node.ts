import { constants } from 'node:os';
import type { Command } from 'commander';
import { NODE_EXIT_MEANINGS } from '../../../../cluster/supervisor/program-kinds.ts';
import { ERROR_FACTS, StoreError } from '../../../../src/lib/base/errors.ts';
import { requireStorage } from '../../../../src/lib/files/load-level.ts';
import { requireNodeJs } from '../../../../src/lib/process/require-node-js.ts';
import { hasTerminal, onStopSignal, type StopSignal } from '../../../../src/lib/process/stop-signals.ts';
import type { EventLog } from '../../../../src/node/event-log.ts';
import type { RunningNode } from '../../../../src/node/running-node.ts';
import type { LaunchControl } from '../../../../src/operations/node/launch-node.ts';
import { dropFalseVariable } from '../../../input/drop-false-variable.ts';
import { externalFailure } from '../../../output/exit-on-uncaught-failure.ts';
import { exitStatusHelp } from '../../../output/exit-status.ts';
import { addExamples } from '../../../output/help-page.ts';
import { advancedLimitsHelp } from './advanced-limits.ts';
import { type NodeFlags, nodeOptions } from './options.ts';

const HELP = `Each flag can also be set by the environment variable shown after it; the flag takes precedence. A data
directory stores the id, cluster and address of its node: \`npx kvorum node --dir ./n1\` restarts it.

To join a cluster that has authentication but no TLS, set KVORUM_TOKEN_FILE to an administrator's token file.

${advancedLimitsHelp()}

${exitStatusHelp(NODE_EXIT_MEANINGS)}`;

/** Errors with which a cluster refuses the credentials of a joining node. */
const JOIN_REFUSALS: readonly string[] = ['DENIED', 'NOT_ENCRYPTED', 'CERTIFICATE_REFUSED'];
const EXIT_NOT_JOINED = 8;

/** Maps each node setting to the flag that sets it. */
const FLAG_OF: Readonly<Record<string, keyof NodeFlags>> = {
  address: 'address',
  clockDriftMax: 'clockDriftMax',
  clusterId: 'clusterId',
  directory: 'dir',
  electionTicksMax: 'electionMs',
  electionTicksMin: 'electionMs',
  heartbeatTicks: 'heartbeatMs',
  id: 'id',
  join: 'join',
  listen: 'listen',
  members: 'members',
  tickMs: 'tickMs',
  valueBytesMax: 'valueBytesMax',
};

/** Adds `kvorum node`, which runs one node of a cluster in this process until a signal stops it. */
export function addNodeCommand(program: Command): void {
  const command = addExamples(
    program.command('node').description('Run one node of a cluster'),
    [
      'npx kvorum node --id 1 --cluster-id demo --dir ./n1 --members 1=127.0.0.1:7401,2=127.0.0.1:7402,3=127.0.0.1:7403',
      'npx kvorum node --join 127.0.0.1:7401,127.0.0.1:7402 --port 7404 --dir ./n4',
      'npx kvorum node --join 127.0.0.1:7401 --replace 2 --port 7405 --dir ./n5',
      'npx kvorum node --join 10.0.0.1:7401 --token-file join.token --address 10.0.0.4:7401 --dir ./n4',
    ],
    HELP,
  );
  for (const option of nodeOptions()) {
    dropFalseVariable(command, option);
    command.addOption(option);
  }
  command.action((flags: NodeFlags) => {
    refuseSpareFlags(flags, command);
    return runNode(flags, command);
  });
}

/** Rejects `--report-only` and `--after` without `--spare`, because the node would otherwise become a voter immediately. */
function refuseSpareFlags({ spare }: NodeFlags, command: Command): void {
  if (spare === true) return;
  const given = (name: keyof NodeFlags): boolean => command.getOptionValueSource(name) === 'cli';
  const flag = given('reportOnly') ? '--report-only' : given('after') ? '--after' : undefined;
  if (flag !== undefined) command.error(`error: ${flag} applies only to spares: add --spare`);
}

async function runNode(flags: NodeFlags, command: Command): Promise<void> {
  // Only the user who runs the node may read its files, including those that LevelDB creates.
  process.umask(0o077);
  const { nodeLog } = await import('./node-log.ts');
  const format = flags.log ?? (process.stderr.isTTY ? 'text' : 'json');
  const log = nodeLog(format);
  const survives =
    flags.machine &&
    (await import('../../../../src/operations/node/survive-user-errors.ts')).surviveUserErrors(log);
  // This runs before the handler of all commands, because a node has its own log format and exit statuses.
  process.prependListener('uncaughtExceptionMonitor', (error, origin) => {
    if (survives?.(error, origin) === true) return;
    const failure = externalFailure(error);
    if (failure === undefined)
      return log.error('broken invariant', {
        message: error.message,
        ...(error as { raft?: object }).raft,
        stack: error.stack,
      });
    log.error('node failed', { code: failure.code, message: failure.message });
    process.exit(1);
  });
  const node = await startOrExit(flags, log, command);
  // SIGHUP reloads the certificates, but only without a terminal: with one, SIGHUP means that the terminal has closed.
  if (!hasTerminal()) process.on('SIGHUP', () => node.reloadCertificates());
  // Import this now, because a deployment may later delete the release that this process runs from.
  const { exitCode } = await import('../../../../src/node/stop-reason.ts');
  const reason = await node.stopped;
  if (reason.kind === 'asked') process.exit(0);
  const { code, advice = ERROR_FACTS[code].advice, isStuck = false } = reason;
  log.error('exit', { code, advice });
  // If disk I/O is stuck, use SIGKILL: on a normal exit, Node.js would wait for the threads that are blocked on the disk.
  if (isStuck) process.kill(process.pid, 'SIGKILL');
  process.exit(exitCode(code));
}

async function startOrExit(flags: NodeFlags, log: EventLog, command: Command): Promise<RunningNode> {
  const signals = new StopSignalHandler(log);
  try {
    requireNodeJs();
    await requireStorage(flags.dir);
    const { launchNode } = await import('../../../../src/operations/node/launch-node.ts');
    return await launchNode(flags, log, signals);
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    const { exitCode } = await import('../../../../src/node/stop-reason.ts');
    const { code, message, advice } = withFlagNames(error, command);
    log.error('node not started', { code, message, advice });
    const isRefusedJoin = flags.join !== undefined && JOIN_REFUSALS.includes(error.code);
    process.exit(isRefusedJoin ? EXIT_NOT_JOINED : exitCode(error.code));
  }
}

/**
 * The first signal triggers a graceful shutdown; the second exits immediately. While the node is starting or waiting
 * for its address, the first signal also exits immediately, because nothing needs a graceful shutdown yet.
 */
class StopSignalHandler implements LaunchControl {
  readonly #log: EventLog;
  #node: RunningNode | undefined;
  /** Whether a stop signal has been received. */
  isStopRequested = false;

  constructor(log: EventLog) {
    this.#log = log;
    onStopSignal((signal, isAgain) => this.#on(signal, isAgain));
  }

  /** Sets the node that a signal stops. */
  onStarted(node: RunningNode): void {
    this.#node = node;
  }

  #on(signal: StopSignal, isAgain: boolean): void {
    if (isAgain) process.exit(128 + constants.signals[signal]);
    if (this.#node === undefined) process.exit(0);
    this.isStopRequested = true;
    this.#log.info('signal', { signal });
    void this.#node.stop();
  }
}

/** Replaces the internal setting names in a configuration error with the flags or variables that the user typed. */
function withFlagNames(error: StoreError, command: Command): StoreError {
  if (error.code !== 'CONFIG_INVALID') return error;
  // Setting names like `tickMs` are replaced anywhere. Those that are common words are replaced only as the first word.
  const message = error.message.replaceAll(
    /^\w+(?=:? )|\b(?:election|heartbeat)Ticks\w*|\btickMs\b/g,
    (word) => {
      const flag = Object.hasOwn(FLAG_OF, word) ? FLAG_OF[word] : undefined;
      return flag === undefined ? word : (typedName(flag, command) ?? word);
    },
  );
  return new StoreError(error.code, message, { cause: error, advice: error.advice });
}

/**
 * Returns the flag or environment variable through which the user gave a setting, or undefined if there is none. The
 * address may also come from `--port` or `--members`.
 */
function typedName(flag: keyof NodeFlags, command: Command): string | undefined {
  const source = command.getOptionValueSource(flag);
  const option = command.options.find((each) => each.attributeName() === flag);
  if (flag === 'address' && source === undefined) {
    const other = (['port', 'members'] as const).find(
      (each) => command.getOptionValueSource(each) !== undefined,
    );
    return other && typedName(other, command);
  }
  if (source === undefined) return undefined;
  return source === 'env' ? option?.envVar : option?.long;
}
