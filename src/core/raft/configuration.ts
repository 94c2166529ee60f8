import { assert } from '../../lib/base/assert.ts';
import type { NodeId } from '../../lib/base/flavor.ts';

/** One node of the cluster, voter or learner. */
export interface Member {
  readonly id: NodeId;
  /** `host:port` at which the other nodes reach this one. */
  readonly address: string;
  /**
   * Id of the node's data directory, which distinguishes directories that have the same node id. Empty for the founding
   * members of the cluster, and for a slot reserved for a node that has not joined yet.
   */
  readonly incarnation: string;
}

/**
 * The members of the cluster, and which of them vote (thesis, chapter 4).
 *
 * While `outgoing` is not empty, the cluster is in joint consensus (thesis, section 4.3). Every decision then needs a
 * majority of `voters` and a majority of `outgoing`.
 */
export interface Configuration {
  /** Nodes that vote, ascending. Empty only on a node that does not know the other members yet. */
  readonly voters: readonly NodeId[];
  /** Voters of the previous configuration during a joint phase, ascending; otherwise empty. */
  readonly outgoing: readonly NodeId[];
  /** Members that receive the log but do not vote (thesis, section 4.2.1), ascending. None is in `voters` or `outgoing`. */
  readonly learners: readonly NodeId[];
  /** Members of `outgoing` that become learners when the joint phase ends, ascending. */
  readonly learnersNext: readonly NodeId[];
  /** Whether the leader leaves the joint phase automatically, as soon as the joint configuration is committed. */
  readonly autoLeave: boolean;
  /** All voters, outgoing voters and learners by id, in ascending order. */
  readonly members: ReadonlyMap<NodeId, Member>;
  /** Id of the next new member. Ids are never reused, so it is higher than all earlier ids. */
  readonly nextId: NodeId;
}

/** A change to one member. */
export type MemberChange =
  | { readonly kind: 'add-learner' | 'add-voter'; readonly member: Member }
  | { readonly kind: 'promote' | 'demote' | 'remove'; readonly id: NodeId };

/** Membership changes that take effect together. */
export interface ConfigurationChange {
  /** Each member is named at most once. */
  readonly changes: readonly MemberChange[];
  /** Members that have moved, with their new addresses. An empty address means that it is not known yet. */
  readonly moved?: readonly Omit<Member, 'incarnation'>[];
  /**
   * How the change takes effect:
   * - `auto`: in one step if at most one voter is added or removed, otherwise like `joint`.
   * - `joint`: through joint consensus, which the leader leaves automatically.
   * - `explicit`: through joint consensus, which lasts until `Raft.leaveJoint` is called.
   */
  readonly transition: 'auto' | 'joint' | 'explicit';
}

/** A change that the current configuration does not allow. Retrying does not help. */
export interface ChangeRefused {
  readonly refused: 'MEMBER_UNKNOWN' | 'MEMBER_EXISTS' | 'CHANGE_INVALID';
  readonly message: string;
}

/** At most this many members in a cluster. */
export const MEMBERS_MAX = 64;
/** At most this many characters in a member's address. */
export const MEMBER_ADDRESS_LENGTH_MAX = 300;
/** At most this many characters in a member's incarnation. */
export const MEMBER_INCARNATION_LENGTH_MAX = 64;

/** Configuration of a node that has not heard from its cluster yet. Such a node follows and never campaigns. */
export const NO_CONFIGURATION: Configuration = {
  voters: [],
  outgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
  members: new Map(),
  nextId: 1,
};

/** Returns the configuration of a new cluster, in which all members vote. */
export function bootstrapConfiguration(members: readonly Member[]): Configuration {
  const sorted = [...members].sort((one, other) => one.id - other.id);
  const voters = sorted.map(({ id }) => id);
  return {
    ...NO_CONFIGURATION,
    voters,
    members: new Map(sorted.map((member) => [member.id, member])),
    nextId: Math.max(0, ...voters) + 1,
  };
}

/** Whether a membership change is in its joint consensus phase. */
export function isJoint(configuration: Configuration): boolean {
  return configuration.outgoing.length > 0;
}

/**
 * Role of a member. `incoming` and `outgoing` occur only in joint consensus: an `incoming` member is a voter only in
 * the new configuration, and an `outgoing` member only in the old one.
 */
export type MemberRole = 'voter' | 'learner' | 'incoming' | 'outgoing';

/** Returns the role of a member, or undefined if the node is not a member. */
export function roleOf(configuration: Configuration, id: NodeId): MemberRole | undefined {
  const { voters, outgoing, learners } = configuration;
  if (voters.includes(id)) return outgoing.length === 0 || outgoing.includes(id) ? 'voter' : 'incoming';
  if (outgoing.includes(id)) return 'outgoing';
  return learners.includes(id) ? 'learner' : undefined;
}

/**
 * Returns the configuration that a change leads to: the final one, or the intermediate joint one.
 *
 * Adding or removing one voter needs no joint consensus, since every old majority overlaps every new majority (thesis,
 * section 4.1). Any larger change of the voters needs joint consensus (thesis, section 4.3).
 */
export function applyChange(
  configuration: Configuration,
  { changes, moved = [], transition }: ConfigurationChange,
): Configuration | ChangeRefused {
  if (isJoint(configuration)) return invalid('another change of the members is under way');
  const next = draftOf(configuration);
  for (const { id, address } of moved) {
    const member = next.members.get(id);
    if (member !== undefined) next.members.set(id, { ...member, address });
  }
  const named = new Set<NodeId>();
  for (const change of changes) {
    const id = idOf(change);
    if (named.has(id)) return invalid(`the change names node ${id} twice`);
    named.add(id);
    const refusal = applyTo(next, change);
    if (refusal !== undefined) return refusal;
  }
  const refusal = checkResult(next, changes);
  if (refusal !== undefined) return refusal;
  const direct = transition === 'auto' && votesChanged(configuration.voters, next.voters) <= 1;
  return direct
    ? finished(next)
    : toJointConfiguration(configuration, next, { autoLeave: transition !== 'explicit' });
}

/** Returns the configuration that follows a joint phase. */
export function leaveJoint(configuration: Configuration): Configuration {
  assert(isJoint(configuration), 'only a joint phase can be left');
  const { voters, learners, learnersNext, members, nextId } = configuration;
  return finished({
    voters: new Set(voters),
    learners: new Set([...learners, ...learnersNext]),
    members: new Map(members),
    nextId,
  });
}

/** A configuration that is being built. `members` may still contain removed nodes. */
interface ConfigurationDraft {
  readonly voters: Set<NodeId>;
  readonly learners: Set<NodeId>;
  readonly members: Map<NodeId, Member>;
  nextId: NodeId;
}

function draftOf({ voters, learners, members, nextId }: Configuration): ConfigurationDraft {
  return { voters: new Set(voters), learners: new Set(learners), members: new Map(members), nextId };
}

function idOf(change: MemberChange): NodeId {
  return 'member' in change ? change.member.id : change.id;
}

function applyTo(draft: ConfigurationDraft, change: MemberChange): ChangeRefused | undefined {
  if ('member' in change) return add(draft, change);
  const { kind, id } = change;
  const isVoter = draft.voters.has(id);
  if (!isVoter && !draft.learners.has(id)) {
    return { refused: 'MEMBER_UNKNOWN', message: `node ${id} is no member of the cluster` };
  }
  if (kind === 'promote' && isVoter) return invalid(`node ${id} has a vote already`);
  if (kind === 'demote' && !isVoter) return invalid(`node ${id} is a learner already`);
  draft.voters.delete(id);
  draft.learners.delete(id);
  if (kind === 'promote') draft.voters.add(id);
  if (kind === 'demote') draft.learners.add(id);
  return undefined;
}

function add(
  draft: ConfigurationDraft,
  { kind, member }: Extract<MemberChange, { readonly member: Member }>,
): ChangeRefused | undefined {
  const { id, address, incarnation } = member;
  if (kind === 'add-learner' && fillsReservedSlot(draft, member)) {
    draft.members.set(id, member);
    return undefined;
  }
  if (draft.members.has(id)) {
    return { refused: 'MEMBER_EXISTS', message: `node ${id} is a member already` };
  }
  if (!Number.isSafeInteger(id) || id < draft.nextId) {
    return invalid(`the id ${id} was given before: the next one is ${draft.nextId}`);
  }
  if (address.length > MEMBER_ADDRESS_LENGTH_MAX || incarnation.length > MEMBER_INCARNATION_LENGTH_MAX) {
    return invalid(`the address or the incarnation of node ${id} is too long`);
  }
  (kind === 'add-voter' ? draft.voters : draft.learners).add(id);
  draft.members.set(id, member);
  draft.nextId = id + 1;
  return undefined;
}

/**
 * Whether a joining member takes over a reserved slot: a learner with the same id and address but no incarnation.
 * This is safe because no node has acknowledged entries or voted under that id yet.
 */
function fillsReservedSlot(draft: ConfigurationDraft, { id, address, incarnation }: Member): boolean {
  const reserved = draft.learners.has(id) ? draft.members.get(id) : undefined;
  return reserved?.incarnation === '' && reserved.address === address && incarnation !== '';
}

function checkResult(draft: ConfigurationDraft, changes: readonly MemberChange[]): ChangeRefused | undefined {
  if (changes.length === 0) return invalid('the change is empty');
  if (draft.voters.size === 0) return invalid('the change leaves no voter');
  if (draft.members.size > MEMBERS_MAX) return invalid(`a cluster has at most ${MEMBERS_MAX} members`);
  const addresses = new Map<string, NodeId>();
  for (const id of [...draft.voters, ...draft.learners]) {
    const address = draft.members.get(id)?.address ?? '';
    const other = addresses.get(address);
    if (other !== undefined && address !== '') {
      return { refused: 'MEMBER_EXISTS', message: `nodes ${other} and ${id} would both be at ${address}` };
    }
    addresses.set(address, id);
  }
  return undefined;
}

function votesChanged(before: readonly NodeId[], after: ReadonlySet<NodeId>): number {
  const gone = before.filter((id) => !after.has(id)).length;
  return gone + after.size - (before.length - gone);
}

function finished({ voters, learners, members, nextId }: ConfigurationDraft): Configuration {
  return {
    ...NO_CONFIGURATION,
    voters: ascending(voters),
    learners: ascending(learners),
    members: membersOf(members, [...voters, ...learners]),
    nextId,
  };
}

/** A demoted voter stays in `outgoing` until the joint phase ends, and only then becomes a learner. */
function toJointConfiguration(
  { voters: outgoing }: Configuration,
  { voters, learners, members, nextId }: ConfigurationDraft,
  { autoLeave }: { readonly autoLeave: boolean },
): Configuration {
  const demoted = outgoing.filter((id) => learners.has(id));
  return {
    voters: ascending(voters),
    outgoing,
    learners: ascending(learners).filter((id) => !demoted.includes(id)),
    learnersNext: demoted,
    autoLeave,
    members: membersOf(members, [...voters, ...outgoing, ...learners]),
    nextId,
  };
}

function membersOf(all: ReadonlyMap<NodeId, Member>, named: readonly NodeId[]): ReadonlyMap<NodeId, Member> {
  const members = new Map<NodeId, Member>();
  for (const id of ascending(new Set(named))) {
    const member = all.get(id);
    assert(member !== undefined, 'every member of a configuration is known');
    members.set(id, member);
  }
  return members;
}

function ascending(ids: ReadonlySet<NodeId>): readonly NodeId[] {
  return [...ids].sort((one, other) => one - other);
}

function invalid(message: string): ChangeRefused {
  return { refused: 'CHANGE_INVALID', message };
}

/** Whether the node was a member and has been removed: its id was assigned, but no member has it. */
export function wasRemoved({ members, nextId }: Configuration, id: NodeId): boolean {
  return id < nextId && !members.has(id);
}

/**
 * Returns the id for a node that starts a new cluster from an old cluster's records: `requested`, or an unused id if
 * `requested` belonged to a removed member.
 */
export function idForNewCluster(old: Configuration, requested: NodeId): NodeId {
  return wasRemoved(old, requested) ? old.nextId : requested;
}
