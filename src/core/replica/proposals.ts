import { InvariantError } from '../../lib/base/assert.ts';
import type { Codec } from '../../lib/base/codec.ts';
import type { ErrorCode } from '../../lib/base/errors.ts';
import type { Index, NodeId } from '../../lib/base/flavor.ts';
import type { Random } from '../../lib/base/random.ts';
import { FIRST_VERSION, PROTOCOL_VERSION, SINCE } from '../../lib/base/version.ts';
import type { StageClock } from '../../lib/metrics/stages.ts';
import { authMode } from '../machine/auth/authorize.ts';
import type { RequestRefusal } from '../machine/batch/batch-requests.ts';
import { bodyForLog } from '../machine/body-for-log.ts';
import { commandCount, isBatch } from '../machine/built-in-requests.ts';
import { CLOCK, type Command, type CommandOutcome, type LoggedCommand } from '../machine/command.ts';
import type { TxnChunk } from '../machine/internal-command.ts';
import { KV_REQUESTS } from '../machine/kv/kv-requests.ts';
import { readLeaderPreference } from '../machine/leader/leader-preference.ts';
import { LEADER } from '../machine/leader/leader-requests.ts';
import { encodeLogged } from '../machine/logged-command.ts';
import { readRootState } from '../machine/root-records.ts';
import type { Root } from '../machine/root.ts';
import type { TimedRoot } from '../machine/time-limit/timed-root.ts';
import { DISCARD_CHUNKS, hasStagedChunks } from '../machine/txn/txn-chunks.ts';
import { commandsIn } from '../machine/txn/txn.ts';
import type { Entry } from '../raft/entry.ts';
import type { Raft } from '../raft/raft.ts';
import type { RecordTree } from '../records/record-tree.ts';
import type { ClusterMaintenance } from './cluster-maintenance.ts';
import { admitted, authorized, beforeDeadline } from './command-checks.ts';
import type { ReplicaConfig } from './config.ts';
import { type CallerId, type CommandInput, type DiskCapacity, isDiskSpaceLow, type Now } from './input.ts';
import { lackOfSpace } from './lack-of-space.ts';
import type { Leadership } from './leadership.ts';
import type { ReplicaReply } from './output.ts';
import { DryRuns } from './overruns/dry-runs.ts';
import { NO_REPLIES, notLeader, PendingCommands } from './pending-commands.ts';
import type { Permissions } from './permissions.ts';
import { NOTHING_RELEASED, type Released, TxnStaging } from './txn-staging.ts';

export interface ProposalsOptions {
  readonly config: ReplicaConfig;
  readonly root: TimedRoot;
  readonly codec: Codec;
  readonly random: Random;
  readonly raft: Raft;
  readonly leadership: Leadership;
  readonly maintenance: ClusterMaintenance;
  readonly permissions: Permissions;
  readonly stages: StageClock;
}

/** Commands encoded as log entries, in order, and the replies to the commands that were rejected. */
interface Encoded {
  readonly queue: readonly CommandInput[];
  readonly payloads: Uint8Array[];
  /** Decoded form of each payload, cached to avoid decoding it when it is applied; undefined where it is not cached. */
  readonly logged: readonly (LoggedCommand | undefined)[];
  readonly refusals: readonly ReplicaReply[];
}

/**
 * The leader's write path: accepts or rejects commands, proposes all commands of one `Replica.turn` as one batch, and
 * replies once they are applied.
 */
export class Proposals {
  readonly #config: ReplicaConfig;
  readonly #root: Root;
  readonly #codec: Codec;
  readonly #random: Random;
  readonly #raft: Raft;
  readonly #leadership: Leadership;
  readonly #maintenance: ClusterMaintenance;
  readonly #permissions: Permissions;
  readonly #commands: PendingCommands;
  readonly #staging: TxnStaging;
  readonly #stages: StageClock;
  readonly #dryRuns: DryRuns | undefined;
  /** Batches that were proposed and are not committed yet. */
  #inFlight: { readonly lastIndex: Index; readonly sinceMs: number }[] = [];
  /** Whether a tick has passed since `propose` last checked for due clock commands. */
  #hasTicked = false;
  /** Free space on this node's disk. */
  #diskSpace: DiskCapacity = 'ample';
  /** Whether this node's disk is short of space, and no other node has been asked to take over yet. */
  #wantsOtherLeader = false;

  constructor(options: ProposalsOptions) {
    this.#config = options.config;
    this.#root = options.root;
    this.#codec = options.codec;
    this.#random = options.random;
    this.#raft = options.raft;
    this.#leadership = options.leadership;
    this.#maintenance = options.maintenance;
    this.#permissions = options.permissions;
    this.#stages = options.stages;
    this.#dryRuns = options.root.timed && new DryRuns(options.root.timed, options.codec, options.config);
    this.#commands = new PendingCommands(options.config.pendingCommandsMax);
    this.#staging = new TxnStaging(options.config.txnChunkBytes);
  }

  diskSpaceChanged(diskSpace: DiskCapacity): void {
    this.#diskSpace = diskSpace;
    this.#wantsOtherLeader = isDiskSpaceLow(diskSpace);
  }

  tick(): void {
    this.#hasTicked = true;
    this.#dryRuns?.tick();
    this.#transferIfLowOnSpace();
  }

  /**
   * Transfers the leadership if disk space is low. Does so only once per change of the disk space level, because nodes
   * that are all low on space would otherwise pass the leadership around forever.
   */
  #transferIfLowOnSpace(): void {
    if (!this.#wantsOtherLeader || this.#raft.role !== 'leader') return;
    this.#wantsOtherLeader = this.#raft.transferLeadership().kind !== 'accepted';
  }

  /**
   * Whether this node ignores a leadership transfer, because it is a preferred leader that is low on disk space. It would
   * otherwise get the leadership back after its one handover, and then reject writes that other nodes could accept.
   */
  declinesLeadership(tree: RecordTree): boolean {
    if (!isDiskSpaceLow(this.#diskSpace)) return false;
    return readLeaderPreference(tree.space(LEADER)).members.includes(this.#config.raft.id);
  }

  /** Queues the command to be proposed. Returns the reply if it is refused. */
  take(input: CommandInput, tree: RecordTree): ReplicaReply | undefined {
    const { pendingCommandsMax } = this.#config;
    if (!this.#leadership.isOpen) return notLeader(input.caller, this.#raft.leader);
    if (!this.#commands.hasCapacity(commandCount(input.command), this.#staging.count)) {
      return this.#refusal(input.caller, 'TOO_BUSY', `${pendingCommandsMax} commands wait already`);
    }
    const checked = this.#admit(input, tree);
    if (checked.kind !== 'command') return checked;
    this.#commands.enqueue(checked);
    return undefined;
  }

  /** Returns the command if there is space for it and every member can apply it, and otherwise its refusal. */
  #admit(input: CommandInput, tree: RecordTree): CommandInput | ReplicaReply {
    const command =
      this.#lackOfSpace(input.command, tree) === undefined
        ? input.command
        : admitted(input.command, 'NO_SPACE', (each) => this.#lackOfSpace(each, tree));
    if ('code' in command) return this.#refusalOf(input.caller, command);
    const { machine } = command;
    // Fast path for puts and other commands: skip the version check if the cluster runs at this release's protocol
    // version, which supports every command.
    const isLatest = this.#maintenance.versions.cluster >= PROTOCOL_VERSION;
    const needed = isLatest ? FIRST_VERSION : this.#root.versionNeeded(input.command);
    const refused =
      this.#maintenance.versions.refuse(input.caller, `this command of ${machine}`, needed) ??
      this.#maintenance.rollout.refuse(input.caller, input.command, tree) ??
      this.#refuseParts(input, tree);
    return refused ?? (command === input.command ? input : { ...input, command });
  }

  #lackOfSpace(command: Command, tree: RecordTree): string | undefined {
    return lackOfSpace(command, tree, this.#root, this.#maintenance);
  }

  /** Rejects a transaction if one of its commands is one that not every member can apply. */
  #refuseParts({ caller, command }: CommandInput, tree: RecordTree): ReplicaReply | undefined {
    for (const part of commandsIn(command)) {
      const refused = this.#maintenance.rollout.refuse(caller, part, tree);
      if (refused !== undefined) return refused;
    }
    return undefined;
  }

  /**
   * Group commit: appends all queued commands to the log as one batch, together with the clock commands that are due.
   * Due clock commands are looked for once after each tick.
   *
   * Commands stay queued while the leader is not serving yet, and during a leadership transfer. Queued commands are not
   * in the log, so they can safely be redirected to the next leader.
   */
  propose(tree: RecordTree, applied: Index, now: Now): readonly ReplicaReply[] {
    const hasTicked = this.#hasTicked;
    if (!hasTicked && !this.#isChunkDue && !this.#commands.isProposalDue) return NO_REPLIES;
    if (!this.#leadership.isServing || this.#raft.isTransferring) return NO_REPLIES;
    this.#hasTicked = false;
    const timeMs = this.#leadership.stampMs(now);
    this.#raiseVersion(timeMs, now);
    const sinceMs = this.#stages.nowMs();
    const { queue, payloads, logged, refusals } = this.#takeCommands(tree, timeMs, now, { hasTicked });
    const tickClock = hasTicked && this.#isClockDue(tree, timeMs, now);
    const clock = { machine: CLOCK, session: undefined, body: null, timeMs, wallMs: now.wallMs };
    if (tickClock) payloads.push(encodeLogged(this.#codec, clock));
    const chunk = hasTicked || this.#isChunkDue ? this.#nextChunk(tree, applied) : undefined;
    if (chunk !== undefined) payloads.push(encodeLogged(this.#codec, { ...clock, body: chunk }));
    const maintenance = hasTicked
      ? this.#maintenance.due(tree, applied, timeMs, now, this.#diskSpace)
      : undefined;
    for (const body of maintenance?.bodies ?? [])
      payloads.push(encodeLogged(this.#codec, { ...clock, body }));
    if (payloads.length === 0) return refusals;
    const proposed = this.#raft.propose(payloads);
    if (proposed.kind === 'refused') {
      const message = 'too much of the log is not committed yet';
      return [...refusals, ...queue.map(({ caller }) => this.#refusal(caller, 'TOO_BUSY', message))];
    }
    const { firstIndex, term } = proposed;
    queue.forEach((input, at) => this.#commands.proposed(input, firstIndex + at, term, logged[at]));
    const lastIndex = firstIndex + payloads.length - 1;
    this.#recordProposed(lastIndex, sinceMs);
    if (tickClock) this.#leadership.isClockProposed = true;
    if (chunk !== undefined) this.#staging.proposed(chunk, lastIndex);
    maintenance?.proposed(lastIndex);
    return refusals;
  }

  get #isChunkDue(): boolean {
    return this.#staging.isDue(this.#raft.commitIndex);
  }

  /** Returns the entries of the queued commands, and of those that have waited for a large transaction. */
  #takeCommands(
    tree: RecordTree,
    timeMs: number,
    now: Now,
    { hasTicked }: { readonly hasTicked: boolean },
  ): Encoded {
    const taken = this.#commands.takeQueue();
    const { inputs, staged } =
      hasTicked || this.#isChunkDue ? this.#staging.release(now.monotonicMs) : NOTHING_RELEASED;
    if (inputs.length === 0)
      return this.#withoutEndless(tree, this.#encode(tree, taken, staged, timeMs, now));
    // The store may have filled up while these commands waited.
    const checked = inputs.map((input) => this.#admit(input, tree));
    const all = [...checked.filter((each) => each.kind === 'command'), ...taken];
    const encoded = this.#withoutEndless(tree, this.#encode(tree, all, staged, timeMs, now));
    // A dry run needs the whole transaction, but the log only its last chunk.
    encoded.queue.forEach((input, at) => {
      const body = staged.get(input)?.last;
      if (body !== undefined)
        encoded.payloads[at] = encodeLogged(this.#codec, {
          ...input.command,
          body,
          timeMs,
          wallMs: now.wallMs,
        });
    });
    return {
      ...encoded,
      refusals: [...checked.filter((each) => each.kind !== 'command'), ...encoded.refusals],
    };
  }

  /** Returns the next chunk of a large transaction, or discards the chunks that this leader or an earlier one has left. */
  #nextChunk(tree: RecordTree, applied: Index): TxnChunk | undefined {
    return this.#staging.isIdle(applied) && hasStagedChunks(tree)
      ? DISCARD_CHUNKS
      : this.#staging.nextChunk();
  }

  /**
   * Proposes a higher cluster version, if one is due. Runs before client commands are proposed, so that a new cluster
   * applies all of them at the latest version.
   */
  #raiseVersion(timeMs: number, { wallMs }: Now): void {
    const due = this.#maintenance.versions.due();
    if (due === undefined) return;
    const raise =
      due.raiseTo < SINCE.clusterNumber ? due : { ...due, number: this.#random.integer(1, 2 ** 32 - 1) };
    const clock = { machine: CLOCK, session: undefined, body: raise, timeMs, wallMs };
    const { kind } = this.#raft.propose([encodeLogged(this.#codec, clock)]);
    if (kind !== 'refused') this.#maintenance.versions.onProposed(raise);
  }

  /**
   * Encodes the commands. Rejects a command whose deadline has passed, and one that cannot be encoded because a custom
   * state machine parsed it into something other than plain data. Passes large transactions on to `TxnStaging`.
   *
   * @param staged - the transactions among `taken` that have returned from there. Time has passed, so they are checked again.
   */
  #encode(
    tree: RecordTree,
    taken: readonly CommandInput[],
    staged: Released['staged'],
    timeMs: number,
    { monotonicMs, wallMs }: Now,
  ): Encoded {
    const payloads: Uint8Array[] = [];
    const logged: (LoggedCommand | undefined)[] = [];
    const refusals: ReplicaReply[] = [];
    const namesUsers = this.#maintenance.versions.cluster >= SINCE.auth;
    const mayStage = this.#maintenance.versions.cluster >= SINCE.largeTransactions;
    const queue = taken.filter((input) => {
      if (this.#staging.hold(input, monotonicMs)) return false;
      const { caller, by } = input;
      const whole = staged.get(input)?.payload;
      const isStaged = whole !== undefined;
      const timely = beforeDeadline(input, monotonicMs);
      // An observed denial counts once.
      const isExempt = by === undefined || (isStaged && authMode(tree) !== 'on');
      const command = isExempt || 'code' in timely ? timely : authorized(tree, timely, by, this.#permissions);
      if ('code' in command) {
        refusals.push(this.#refusalOf(caller, command));
        return false;
      }
      const { machine, session } = command;
      try {
        const body = bodyForLog(command, this.#random, namesUsers ? by : undefined);
        const entry = { timeMs, wallMs, machine, session, body };
        const payload = whole ?? encodeLogged(this.#codec, entry);
        if (mayStage && !isStaged && this.#staging.add(input, payload, monotonicMs)) return false;
        payloads.push(payload);
        const isSmall = machine === KV && payload.length <= CACHED_COMMAND_BYTES_MAX;
        logged.push(isSmall || isBatch(machine, body) ? entry : undefined);
        return true;
      } catch (error) {
        if (error instanceof InvariantError) throw error;
        refusals.push(
          this.#refusal(
            caller,
            'BAD_REQUEST',
            `${machine}: this command cannot be written to the log: ${String(error)}`,
          ),
        );
        return false;
      }
    });
    return { queue, payloads, logged, refusals };
  }

  /** Rejects the commands that exceed the time limit in a dry run. */
  #withoutEndless(tree: RecordTree, encoded: Encoded): Encoded {
    if (this.#dryRuns === undefined) return encoded;
    const { queue, payloads, logged, refusals } = encoded;
    const first = { index: this.#raft.lastIndex + 1, term: this.#raft.term };
    const failed = this.#dryRuns.check(tree, queue, payloads, first);
    if (failed === undefined) return encoded;
    const isKept = (_: unknown, at: number): boolean => !failed.has(at);
    const replies = Array.from(failed.values(), ({ caller, code, message }) =>
      this.#refusal(caller, code, message),
    );
    return {
      queue: queue.filter(isKept),
      payloads: payloads.filter(isKept),
      logged: logged.filter(isKept),
      refusals: [...refusals, ...replies],
    };
  }

  /** Takes the place of `propose` while this node cannot apply entries: rejects the queued commands, and stops log time. */
  refuseWhileStalled(message: string, now: Now): readonly ReplicaReply[] {
    this.#dryRuns?.overran();
    this.#leadership.holdClock(now);
    if (this.#raft.role !== 'leader' || this.#raft.isTransferring) return NO_REPLIES;
    const waiting = [...this.#staging.abort(), ...this.#commands.takeQueue()];
    return waiting.map(({ caller }) => this.#refusal(caller, 'TOO_BUSY', message));
  }

  /**
   * Whether a clock command must advance the log time, and none is in flight: a state machine's deadline is due, or the
   * cluster is idle while one is pending. The next leader continues from the last time in the log.
   */
  #isClockDue(tree: RecordTree, timeMs: number, { wallMs }: Now): boolean {
    if (this.#leadership.isClockProposed) return false;
    const deadlineMs = this.#root.nextDeadlineMs(tree, wallMs);
    if (deadlineMs === undefined) return false;
    if (deadlineMs <= timeMs) return true;
    const isIdle = timeMs - readRootState(tree).timeMs >= IDLE_CLOCK_MS;
    return isIdle && this.#diskSpace !== 'full' && this.#root.hasTimers(tree);
  }

  /** See `PendingCommands`. */
  readonly loggedAt = (entry: Entry): LoggedCommand | undefined => this.#commands.loggedAt(entry);

  applied(entry: Entry, outcome: CommandOutcome): ReplicaReply | undefined {
    return this.#commands.applied(entry, outcome, this.#raft.leader);
  }

  /** Records that the log is committed up to this index. */
  committed(index: Index): void {
    while ((this.#inFlight[0]?.lastIndex ?? Infinity) <= index) {
      this.#stages.ended('replicate', this.#inFlight.shift()?.sinceMs ?? 0);
    }
  }

  #recordProposed(lastIndex: Index, sinceMs: number): void {
    this.#stages.ended('propose', sinceMs);
    this.#inFlight.push({ lastIndex, sinceMs: this.#stages.nowMs() });
  }

  /** Fails the commands in the log because leadership is lost. They may still be applied. The others return to the queue. */
  abort(): readonly ReplicaReply[] {
    this.#inFlight = [];
    for (const input of [...this.#staging.abort(), ...this.#commands.takeQueue()])
      this.#commands.enqueue(input);
    return this.#commands.abort(this.#raft.leader);
  }

  /** Rejects the commands that wait to be proposed, and redirects their callers to the leader. */
  redirectQueued(leader: NodeId | undefined): readonly ReplicaReply[] {
    return this.#commands.refuseQueue(leader);
  }

  #refusal(caller: CallerId, code: ErrorCode, message: string): ReplicaReply {
    return { kind: 'error', caller, code, message, leader: this.#raft.leader };
  }

  #refusalOf(caller: CallerId, { code, message, writes }: RequestRefusal): ReplicaReply {
    return { kind: 'error', caller, code, message, leader: this.#raft.leader, ...(writes && { writes }) };
  }
}

/** Interval in ms at which an idle leader logs the time while TTLs run. A leader change delays them by at most this much. */
const IDLE_CLOCK_MS = 3_000;

const KV = KV_REQUESTS.name;
/**
 * Maximum size of a key-value command that the leader caches, so that it can apply the entry without decoding it. This
 * is safe because the `kv` parser returns the same value as the codec, and values are copied into the records. Larger
 * commands, except batches, are not cached, since each would keep the client's whole message in memory.
 */
const CACHED_COMMAND_BYTES_MAX = 4096;
