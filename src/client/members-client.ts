import { LEADER_REQUESTS, type LeaderPreference } from '../core/machine/features/leader/leader-requests.ts';
import {
  MAINTENANCE_MODE_REQUESTS,
  type MaintenanceRecord as StoredHold,
} from '../core/machine/features/maintenance/maintenance-requests.ts';
import { StoreError } from '../lib/base/errors.ts';
import type { NodeId } from '../lib/base/flavor.ts';
import { readFields } from '../lib/base/read-fields.ts';
import { readOptions } from '../lib/base/read-options.ts';
import { requireArgument } from '../lib/base/require-argument.ts';
import type {
  JoinFrame,
  MemberChangeFrame,
  MemberReport,
  MembersFrame,
  MemberSlot,
  PlacedFrame,
} from '../wire/admin-frames.ts';
import type { Reply } from './calls/call.ts';
import { ADMIN_READ_OPTIONS, CALL_OPTIONS, READ_OPTIONS, WRITE_OPTIONS } from './calls/option-rules.ts';
import { timeLeft } from './calls/time-left.ts';
import type { ClusterChannel } from './cluster-channel.ts';
import { expectKind, builtInMachineClient } from './machine-client.ts';
import type { CallOptions, ReadOptions, WriteOptions } from './options.ts';

/** Members of the cluster, as one node reports them. */
export type MemberList = Omit<MembersFrame, 'kind' | 'request'>;

/** A node that requests to join the cluster. */
export type Candidate = Pick<JoinFrame, 'address' | 'incarnation'> & {
  readonly replaces?: NodeId | undefined;
};

/** A member that is in maintenance mode. */
export interface MaintenanceMode {
  readonly id: NodeId;
  readonly reason: string;
  readonly until: Date;
}

export interface MaintenanceOptions extends WriteOptions {
  readonly forMs?: number;
  /** Reason shown to other operators, at most 256 characters. */
  readonly reason?: string;
}

export interface SkipEntryOptions extends CallOptions {
  /** Also skips if a member is down or has restarted. Safe only if the code can never finish. */
  readonly force?: boolean;
}

/** The call that was skipped in a log entry. */
export interface SkippedEntry {
  readonly index: number;
  readonly machine: string;
  /** `command`, or the name of the machine's function, such as `expire`. */
  readonly what: string;
  /** Kind of the command; empty for other functions. */
  readonly kind: string;
}

const MAINTENANCE_DEFAULT_MS = 3_600_000;
const PREFER_AFTER_DEFAULT_MS = 30_000;

function holdOf({ member, reason, untilWallMs }: StoredHold): MaintenanceMode {
  return { id: member, reason, until: new Date(untilWallMs) };
}

type MemberChanges = MemberChangeFrame['changes'];

/**
 * Changes the cluster membership (Raft thesis, chapter 4). Each method resolves once its change is committed, including
 * the joint consensus phase. If the outcome of a change is unknown, the client checks the member list before it reports
 * an error.
 *
 * All methods throw StoreError, with a code common to all calls or with MEMBER_UNKNOWN, MEMBER_EXISTS, LEARNER_BEHIND,
 * QUORUM_AT_RISK or CHANGE_INVALID.
 */
export class MembersClient {
  readonly #channel: ClusterChannel;
  readonly #maintenance;

  constructor(channel: ClusterChannel) {
    this.#channel = channel;
    this.#maintenance = builtInMachineClient(channel, MAINTENANCE_MODE_REQUESTS);
  }

  /** Lists the members as the leader sees them or, with `consistency: 'stale'`, as any node sees them. */
  async list(options: Pick<ReadOptions, keyof CallOptions | 'consistency'> = {}): Promise<MemberList> {
    options = readOptions(arguments, { call: 'list()', at: 0, known: ADMIN_READ_OPTIONS });
    return this.#channel.adminQuery({ kind: 'member-list' }, options, memberList);
  }

  /**
   * Makes all members skip a log entry at which they are stalled, because a custom state machine exceeds its time limit.
   * Fails with CHANGE_INVALID unless every member confirms that it has never applied the entry.
   */
  async skipEntry(index: number, options: SkipEntryOptions = {}): Promise<SkippedEntry> {
    options = readOptions(arguments, {
      call: 'skipEntry()',
      at: 1,
      known: { ...CALL_OPTIONS, force: 'boolean' },
    });
    const { force = false, ...rest } = options;
    const request = { kind: 'skip-entry', index, force } as const;
    if (!Number.isSafeInteger(index) || index < 1)
      return Promise.reject(
        new StoreError('BAD_REQUEST', 'the index of a log entry is an integer from 1 up'),
      );
    return this.#channel.adminChange(request, rest, ({ result }) => result as SkippedEntry);
  }

  /** Reserves a learner slot for a node that will join from this address. */
  async add(address: string, options: CallOptions = {}): Promise<MemberSlot> {
    options = readOptions(arguments, { call: 'add()', at: 1, known: CALL_OPTIONS });
    return this.join({ address, incarnation: '' }, options);
  }

  /** Admits a node as a learner. Idempotent: a retry with the same `incarnation` gets the same member slot. */
  async join(candidate: Candidate, options: CallOptions = {}): Promise<MemberSlot> {
    options = readOptions(arguments, { call: 'join()', at: 1, known: CALL_OPTIONS });
    requireArgument(candidate, 'an object', 'the candidate', 'members.join({ address, incarnation })');
    const { address, incarnation, replaces } = readFields(candidate, {
      call: 'join()',
      argument: 'candidate',
      known: { address: true, incarnation: true, replaces: true },
    });
    const request = { kind: 'join', address, incarnation, replaces } as const;
    return this.#channel.adminChange(request, options, placementOf);
  }

  /** Promotes a learner to a voter. The learner must have caught up with the leader. */
  async promote(id: NodeId, options: CallOptions = {}): Promise<void> {
    options = readOptions(arguments, { call: 'promote()', at: 1, known: CALL_OPTIONS });
    return this.#change([{ kind: 'promote', id }], (found) => found(id) === 'voter', options);
  }

  /** Demotes a voter to a learner. */
  async demote(id: NodeId, options: CallOptions = {}): Promise<void> {
    options = readOptions(arguments, { call: 'demote()', at: 1, known: CALL_OPTIONS });
    return this.#change([{ kind: 'demote', id }], (found) => found(id) === 'learner', options);
  }

  /** Removes a member permanently. Its id is never reused. */
  async remove(id: NodeId, options: CallOptions = {}): Promise<void> {
    options = readOptions(arguments, { call: 'remove()', at: 1, known: CALL_OPTIONS });
    return this.#change([{ kind: 'remove', id }], (found) => found(id) === undefined, options);
  }

  /** Atomically replaces a member with a learner that has caught up. */
  async replace(former: NodeId, learner: NodeId, options: CallOptions = {}): Promise<void> {
    options = readOptions(arguments, { call: 'replace()', at: 2, known: CALL_OPTIONS });
    return this.#change(
      [
        { kind: 'promote', id: learner },
        { kind: 'remove', id: former },
      ],
      (found) => found(learner) === 'voter' && found(former) === undefined,
      options,
    );
  }

  /**
   * Puts a member into maintenance mode, which silences all alarms about it and prevents its replacement. A new call
   * replaces the previous maintenance window, and the member's removal ends it. Fails with MEMBER_UNKNOWN for any other ID.
   *
   * @param options - `forMs`: 1 s to 30 days, by default an hour
   */
  async hold(id: NodeId, options: MaintenanceOptions = {}): Promise<MaintenanceMode> {
    options = readOptions(arguments, {
      call: 'hold()',
      at: 1,
      known: { ...WRITE_OPTIONS, forMs: 'number', reason: 'string' },
    });
    const { forMs = MAINTENANCE_DEFAULT_MS, reason = '', ...call } = options;
    const { result } = await this.#maintenance.command({ kind: 'hold', member: id, forMs, reason }, call);
    if (result.kind === 'refused')
      throw new StoreError('TOO_BUSY', 'too many members are already in maintenance mode', {
        outcome: 'not-applied',
      });
    return holdOf(expectKind(result, 'held').hold);
  }

  /** Takes a member out of maintenance mode. Resolves to false if it was not in maintenance mode. */
  async release(id: NodeId, options: WriteOptions = {}): Promise<boolean> {
    options = readOptions(arguments, { call: 'release()', at: 1, known: WRITE_OPTIONS });
    const { result } = await this.#maintenance.command({ kind: 'release', member: id }, options);
    return expectKind(result, 'released').existed;
  }

  /** Lists the members that are currently in maintenance mode. */
  async holds(options: ReadOptions = {}): Promise<readonly MaintenanceMode[]> {
    options = readOptions(arguments, { call: 'holds()', at: 0, known: READ_OPTIONS });
    const { result } = await this.#maintenance.query({ kind: 'list' }, options);
    return result.holds.map(holdOf);
  }

  async #change(
    changes: MemberChanges,
    isDone: (roleOf: (id: NodeId) => MemberReport['role'] | undefined) => boolean,
    options: CallOptions,
  ): Promise<void> {
    const left = timeLeft(options);
    try {
      await this.#channel.adminChange({ kind: 'member-change', changes }, options, () => undefined);
    } catch (error) {
      if (!(error instanceof StoreError) || error.outcome !== 'unknown') throw error;
      // Checks whether the change took effect: an earlier attempt may have succeeded and caused the retry to fail.
      // If the check fails too, the outcome is still unknown.
      const { settled, members } = await this.list(left()).catch(() => Promise.reject(error));
      const roles = new Map(members.map(({ id, role }) => [id, role]));
      if (!settled || !isDone((id) => roles.get(id))) throw error;
    }
  }
}

/** Transfers leadership (Raft thesis, section 3.10), and sets the preferred leaders. */
export class LeaderClient {
  readonly #channel: ClusterChannel;
  readonly #preference;

  constructor(channel: ClusterChannel) {
    this.#channel = channel;
    this.#preference = builtInMachineClient(channel, LEADER_REQUESTS);
  }

  /**
   * Sets the preferred leaders. Any other leader hands over once one of them is healthy. An empty list clears the preference.
   *
   * @param options - `afterMs`: time for which a preferred leader must be healthy first, 1 s to 30 days, by default 30 s
   */
  async prefer(
    members: readonly NodeId[],
    options: WriteOptions & { readonly afterMs?: number } = {},
  ): Promise<void> {
    options = readOptions(arguments, {
      call: 'prefer()',
      at: 1,
      known: { ...WRITE_OPTIONS, afterMs: 'number' },
    });
    const { afterMs = PREFER_AFTER_DEFAULT_MS, ...call } = options;
    await this.#preference.command({ kind: 'prefer', members, afterMs }, call);
  }

  /** Returns the preferred leaders. */
  async preference(options: ReadOptions = {}): Promise<LeaderPreference> {
    options = readOptions(arguments, { call: 'preference()', at: 0, known: READ_OPTIONS });
    const { members, afterMs } = (await this.#preference.query({ kind: 'read' }, options)).result;
    return { members, afterMs };
  }

  /**
   * Transfers leadership to the voter `to`, or to any suitable voter if none is given. Resolves to the id of the new
   * leader once it has taken over.
   *
   * @throws StoreError TRANSFER_FAILED, MEMBER_UNKNOWN, CHANGE_INVALID
   */
  async transfer(to?: NodeId, options: CallOptions = {}): Promise<NodeId> {
    options = readOptions(arguments, { call: 'transfer()', at: 1, known: CALL_OPTIONS });
    return this.#channel.adminChange({ kind: 'leader-transfer', to }, options, ({ result }) => {
      if (typeof result === 'number') return result;
      throw new StoreError('PROTOCOL_VIOLATION', 'the node did not report the new leader');
    });
  }
}

function memberList({ result }: Reply): MemberList {
  const frame = result as MembersFrame | PlacedFrame;
  if (frame.kind !== 'members') throw unexpected(frame.kind);
  const { nodeId, term, leader, settled, members } = frame;
  return { nodeId, term, leader, settled, members };
}

function placementOf({ result }: Reply): MemberSlot {
  const frame = result as MembersFrame | PlacedFrame;
  if (frame.kind !== 'placed') throw unexpected(frame.kind);
  const { clusterId, nodeId: id, members } = frame;
  return { clusterId, id, members };
}

function unexpected(kind: string): StoreError {
  return new StoreError('PROTOCOL_VIOLATION', `a ${kind} frame does not match the request`);
}
