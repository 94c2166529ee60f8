/** The leader's checks of a command before it enters the log. */

import type { ErrorCode } from '../../../lib/base/errors.ts';
import { PROTOCOL_VERSION } from '../../../lib/base/version.ts';
import type { Command } from '../../machine/framework/command.ts';
import { authMode } from '../../machine/root/auth/authorize.ts';
import { refuseWrites, wholeRefusal } from '../../machine/root/batch/admit-batch.ts';
import type { RequestRefusal, WriteRefusal } from '../../machine/root/batch/batch-requests.ts';
import { isBatch } from '../../machine/root/built-in-requests.ts';
import { freesSpace, whyOverBudget } from '../../machine/root/txn/txn-budget.ts';
import { commandsIn } from '../../machine/root/txn/txn.ts';
import { isSessionOwner } from '../../machine/store/sessions/exactly-once.ts';
import { sessions, type SessionsCommand } from '../../machine/store/sessions/sessions.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { ClusterMaintenance } from '../maintenance/cluster-maintenance.ts';
import type { ReplicaContext } from '../shared/context.ts';
import {
  checkIdempotencyBudget,
  countIdempotencyRecords,
  describeIdempotencyRecords,
} from '../shared/idempotency-records.ts';
import type { CommandInput } from '../shared/input.ts';
import { SecretGuard } from './secret-guard.ts';

/** What the leader's write path depends on. */
export interface WriteContext extends ReplicaContext {
  readonly maintenance: ClusterMaintenance;
}

/** The turn in which commands are appended to the log. */
interface AppendTurn {
  readonly tree: RecordTree;
  readonly monotonicMs: number;
  /** Large transactions whose staging (`TxnStaging`) is complete. They are checked for the second time. */
  readonly staged: Pick<ReadonlySet<CommandInput>, 'has'>;
  readonly secrets: SecretGuard;
}

/**
 * Result of a check: the command that may enter the log, or the reason why it may not. In a batch, a refusal replaces
 * each write that has failed the check.
 */
type Checked = Command | RequestRefusal;
type Checks<State> = readonly ((
  command: Command,
  context: WriteContext,
  state: State,
  input: CommandInput,
) => Checked)[];

const ON_ARRIVAL: Checks<RecordTree> = [hasSpace, isSupported, isRolledOut];

/**
 * All checks of a single command, by stage and in order. A command that has waited for a large transaction passes
 * `arrival` and `append` again. Two further checks concern several commands together, and are not listed here: the
 * limit on pending commands, and `DryRuns`.
 */
export const CHECKS: {
  readonly arrival: Checks<RecordTree>;
  readonly append: Checks<AppendTurn>;
  readonly dryRun: Checks<RecordTree>;
} = {
  /** Before the command is queued. */
  arrival: ON_ARRIVAL,
  /** When the command leaves the queue, which may be much later. */
  append: [isBeforeDeadline, isAuthorized, isAboutMembers, hidesSecrets],
  /**
   * For a client's dry run (`executeDryRun`): the checks that depend on the cluster's state. The deadline and the
   * permissions are left out, because the read path has checked them for the dry run's query.
   */
  dryRun: [...ON_ARRIVAL, isAboutMembers, wouldHideSecrets],
};

const SESSIONS = sessions.name;
const TOO_LATE = 'the command waited until its deadline';

/** Runs the checks of a stage, up to the first that refuses the command. */
export function checkCommand<State>(
  checks: Checks<State>,
  input: CommandInput,
  context: WriteContext,
  state: State,
): Checked {
  let checked: Checked = input.command;
  for (const check of checks) {
    checked = check(checked, context, state, input);
    if ('code' in checked) break;
  }
  return checked;
}

/** Refuses a command, or single writes of a batch, for which there is no space. */
function hasSpace(command: Command, context: WriteContext, tree: RecordTree): Checked {
  // Fast path: if the whole batch fits, its writes need not be checked one by one.
  if (checkSpace(command, context, tree) === undefined) return command;
  return admitted(command, 'NO_SPACE', (each) => checkSpace(each, context, tree));
}

/**
 * Returns why the store or the leader's disk has no space for a command; undefined if both have space.
 *
 * A full store and a disk below its reserve reject new data. They accept commands that free space or keep a session
 * alive, and keep a reserve for commands that finish or maintain existing work.
 */
function checkSpace(
  command: Command,
  { root, maintenance }: WriteContext,
  tree: RecordTree,
): string | undefined {
  const { spaceReclaimer, stateLimit, diskReclaimer } = maintenance;
  if (spaceReclaimer.isFull(tree) && root.mayGrow(command) && !freesSpace(command, root.builtIn, tree)) {
    const message = spaceReclaimer.isFullOfValues(tree)
      ? `the values on disk take more than diskValueBytesMax, which is ${stateLimit.diskBytes} bytes`
      : `the records take more than stateBytesMax, which is ${stateLimit.bytes} bytes`;
    const idempotencyNote = spaceReclaimer.isFullOfValues(tree)
      ? ''
      : describeIdempotencyRecords(countIdempotencyRecords(tree));
    if (!root.usesReserve(command)) return message + idempotencyNote;
    if (spaceReclaimer.isReserveUsed(tree))
      return `${message}, and the reserve for existing work is used up${idempotencyNote}`;
  }
  const { diskSpace } = diskReclaimer;
  if (diskSpace === 'full') return "the leader's disk is full";
  if (
    diskSpace === 'low' &&
    root.mayGrow(command) &&
    (diskReclaimer.isReserveUsed || !(root.usesReserve(command) || freesSpace(command, root.builtIn, tree)))
  )
    return "the leader's disk is below its reserve";
  return (
    whyOverBudget(command, root.builtIn, tree, stateLimit.bytes) ??
    checkIdempotencyBudget(command, tree, stateLimit.idempotencyBytes)
  );
}

/** Refuses a command that needs a later cluster version. At this release's version, every command is supported. */
function isSupported(command: Command, { root, maintenance: { versions } }: WriteContext): Checked {
  if (versions.cluster >= PROTOCOL_VERSION) return command;
  return (
    versions.checkSupported(`this command of ${command.machine}`, root.versionNeeded(command)) ?? command
  );
}

/** Refuses a custom command that not every member can apply, or a transaction that contains one. */
function isRolledOut(
  command: Command,
  { maintenance: { rollout } }: WriteContext,
  tree: RecordTree,
): Checked {
  let refusal = rollout.checkCommand(command, tree);
  for (const part of commandsIn(command)) refusal ??= rollout.checkCommand(part, tree);
  return refusal ?? command;
}

/** Refuses a command, or single writes of a batch, whose deadline has passed while it waited. */
function isBeforeDeadline(
  command: Command,
  _context: WriteContext,
  { monotonicMs }: AppendTurn,
  input: CommandInput,
): Checked {
  const { deadlineMs = Infinity, writeDeadlinesMs } = input;
  if (deadlineMs <= monotonicMs) return { code: 'TOO_BUSY', message: TOO_LATE };
  if (writeDeadlinesMs?.some((ms) => ms <= monotonicMs) !== true) return command;
  return admitted(command, 'TOO_BUSY', (_, at) =>
    (writeDeadlinesMs[at] ?? Infinity) <= monotonicMs ? TOO_LATE : undefined,
  );
}

/**
 * Refuses a command that uses another user's session, or for which its user lacks permission. The check is up to date,
 * because a serving leader's state includes every acknowledged permission change. A change that is in the log but not
 * applied yet is enforced by the second check, in `runInSession`.
 */
function isAuthorized(
  command: Command,
  { permissions }: WriteContext,
  { tree, staged }: AppendTurn,
  input: CommandInput,
): Checked {
  const { by } = input;
  if (by === 'internal') return command;
  const mode = authMode(tree);
  // A staged transaction has passed this check before. In `observe` mode, a second check would record its denial twice.
  if (mode !== 'on' && staged.has(input)) return command;
  const { machine, session, body } = command;
  const id = session?.id ?? (machine === SESSIONS ? sessionIn(body as SessionsCommand) : undefined);
  // The owner is checked in every mode, because a repeated sequence number returns the session's cached reply.
  if (id !== undefined && !isSessionOwner(tree.space(SESSIONS), id, by.user, mode))
    return { code: 'SESSION_EXPIRED', message: `session ${id} does not belong to ${by.user}` };
  if (mode === 'off') return command;
  return admitted(command, 'DENIED', (each) =>
    permissions.check(tree, by, { kind: 'command', machine, body: each.body }),
  );
}

/**
 * Refuses a command that must refer to a cluster member, but whose node ID is not one. The check uses the latest
 * configuration in the log, even if it is uncommitted. So a member's removal either precedes the command, which is then
 * refused, or follows it and deletes the records that the command has written.
 */
function isAboutMembers(command: Command, context: WriteContext): Checked {
  let refusal = checkRequiredMember(command, context);
  for (const part of commandsIn(command)) refusal ??= checkRequiredMember(part, context);
  return refusal ?? command;
}

/**
 * Refuses a command, or single writes of a batch, that would bring the plaintext of a protected prefix into the log. It
 * is the last check, so that the guard notes only commands that no other refuses.
 */
function hidesSecrets(command: Command, _: WriteContext, { secrets }: Pick<AppendTurn, 'secrets'>): Checked {
  if (!secrets.concerns(command)) return command;
  const ready = admitted(command, 'TOO_BUSY', (each) => secrets.checkBusy(each));
  const checked =
    'code' in ready ? ready : admitted(ready, 'BAD_REQUEST', (each) => secrets.checkValues(each));
  if (!('code' in checked)) secrets.admit(checked);
  return checked;
}

function wouldHideSecrets(command: Command, context: WriteContext, tree: RecordTree): Checked {
  const secrets = new SecretGuard();
  secrets.load(tree);
  return hidesSecrets(command, context, { secrets });
}

function checkRequiredMember(
  { machine, body }: Pick<Command, 'machine' | 'body'>,
  { root, raft }: WriteContext,
): RequestRefusal | undefined {
  const id = root.builtIn.get(machine)?.requiredMember?.(body);
  if (id === undefined || raft.configuration.members.has(id)) return undefined;
  return { code: 'MEMBER_UNKNOWN', message: `node ${id} is no member of the cluster` };
}

/**
 * Returns the command if it passes a check, and otherwise its refusal. Each write of a batch is checked separately, and
 * the batch is refused only if none passes.
 *
 * @param check - returns why a command, or the write at a position of a batch, is refused; undefined if it passes
 */
function admitted(
  command: Command,
  code: ErrorCode,
  check: (command: Command, at: number) => string | undefined,
): Checked {
  const { machine, session, body } = command;
  const refusalOf = (each: Command, at: number): WriteRefusal | undefined => {
    const message = check(each, at);
    return message === undefined ? undefined : { kind: 'refused', code, message };
  };
  if (!isBatch(machine, body)) return refusalOf(command, 0) ?? command;
  const rest = refuseWrites(body, (write, at) => refusalOf({ machine, session, body: write }, at));
  return wholeRefusal(rest) ?? { machine, session, body: rest };
}

/** Returns the session id in a `keep-alive` or `close` command; undefined for `open`. */
function sessionIn(command: SessionsCommand): number | undefined {
  return command.kind === 'open' ? undefined : command.id;
}
