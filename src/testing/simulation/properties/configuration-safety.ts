import { decodeConfiguration } from '../../../core/raft/configuration-codec.ts';
import type { Configuration } from '../../../core/raft/configuration.ts';
import type { IndexedConfiguration } from '../../../core/raft/configurations.ts';
import type { Entry } from '../../../core/raft/entry.ts';
import type { RaftInspection } from '../../../core/raft/inspection.ts';
import type { NodeId, Term } from '../../../lib/base/flavor.ts';
import { claim } from '../violation.ts';
import { type ClusterView, isQuorum, type Ledger, type Property, type TurnView } from './property.ts';

/**
 * Rules that make a membership change safe, including joint consensus (Raft thesis, sections 4.1 to 4.3):
 * - Every node uses the latest configuration in its state or log.
 * - A leader has at most one change in progress, and starts none before it has committed an entry of its current term.
 * - Any quorum before a change overlaps with any quorum after it.
 * - A leader is a voter in the latest configuration that it knows to be committed, or in a later configuration in its log.
 */
export class ConfigurationSafety implements Property {
  readonly name = 'configuration safety';
  readonly #ledger: Ledger;
  readonly #configurations = new Map<NodeId, Configuration>();
  /** Committed configuration that each node uses, as last checked. */
  readonly #inUse = new Map<NodeId, IndexedConfiguration>();
  readonly #led = new Map<NodeId, Term>();
  /** Index up to which the committed log has been searched for configuration entries. */
  #scanned = 0;
  readonly #committed: IndexedConfiguration[] = [];
  /** Cache of changes whose quorums are known to overlap. Most changes reach every node, but each is checked only once. */
  readonly #verified = new Set<string>();

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  afterTurn({ id, raft, output, cluster }: TurnView): void {
    this.#scanLedger();
    for (const entry of output.write?.entries ?? []) {
      if (entry.kind === 'configuration')
        this.#checkChange(raft, entry, this.#configurationOf(raft, cluster));
    }
    this.#configurations.set(id, raft.configuration);
    if (cluster.durable(id).stateIndex >= raft.base.index) this.#checkInUse(raft);
    if (raft.role !== 'leader' || this.#led.get(id) === raft.term) return;
    this.#led.set(id, raft.term);
    this.#checkLeader(raft);
  }

  restarted(id: NodeId, raft: RaftInspection): void {
    this.#configurations.set(id, raft.configuration);
    this.#inUse.delete(id);
  }

  #checkInUse(raft: RaftInspection): void {
    const { id, configuration, configurationIndex: index, commitIndex } = raft;
    const committed = this.#knownToBeCommitted(raft);
    claim(
      index >= (committed?.index ?? 0),
      this.name,
      () =>
        `node ${id} uses the members of entry ${index}, but those of entry ${committed?.index} are committed`,
    );
    const entry = index > commitIndex ? raft.entryAt(index) : undefined;
    claim(
      entry === undefined || entry.kind === 'configuration',
      this.name,
      () => `node ${id} uses the members of entry ${index}, which has been overwritten`,
    );
    const before = this.#inUse.get(id);
    if (before?.index === index && before.configuration === configuration) return;
    // Until it is committed, the entry may be overwritten.
    if (index <= commitIndex) this.#inUse.set(id, { index, configuration });
    const brought = entry === undefined ? committed?.configuration : decodeConfiguration(entry.data);
    claim(
      brought === undefined || hasSameMembers(configuration, brought),
      this.name,
      () => `node ${id} uses other members as of entry ${index}: ${formatMembers(configuration)}`,
    );
  }

  /** Returns the configuration last observed on the node. Undefined if the node has lost its stored state. */
  #configurationOf({ id, base }: RaftInspection, cluster: ClusterView): Configuration | undefined {
    return cluster.durable(id).stateIndex < base.index ? undefined : this.#configurations.get(id);
  }

  #checkChange(raft: RaftInspection, entry: Entry, committed: Configuration | undefined): void {
    const { id } = raft;
    const uncommitted = raft.entries.filter(
      ({ kind, index }) => kind === 'configuration' && index > raft.commitIndex && index <= entry.index,
    );
    if (raft.role === 'leader') {
      claim(
        uncommitted.length <= 1,
        this.name,
        () => `node ${id} leads with several member changes in progress, in entries ${indexes(uncommitted)}`,
      );
    }
    const before = previousConfiguration(raft, entry) ?? committed;
    if (before === undefined || before.voters.length === 0) return;
    const after = decodeConfiguration(entry.data);
    if (raft.role === 'leader' && entry.term === raft.term && !hasSameMembers(before, after)) {
      claim(
        raft.termAt(raft.commitIndex) === raft.term,
        this.name,
        () =>
          `node ${id} changes the members in term ${raft.term}, of which it has committed nothing (Ongaro, 2015)`,
      );
    }
    const change = `${formatMembers(before)} to ${formatMembers(after)}`;
    if (this.#verified.has(change)) return;
    claim(
      overlap(before, after),
      this.name,
      () =>
        `entry ${entry.index} of node ${id} changes the members, and old and new quorums need not overlap`,
    );
    this.#verified.add(change);
  }

  /** Checks that a new leader is a voter, or does not yet know that its removal is committed (thesis, section 4.2.2). */
  #checkLeader(raft: RaftInspection): void {
    const known = this.#knownToBeCommitted(raft);
    if (known === undefined) return;
    const behind = raft.entries.filter(({ kind, index }) => kind === 'configuration' && index > known.index);
    const counting = [known.configuration, ...behind.map(({ data }) => decodeConfiguration(data))];
    claim(
      counting.some(({ voters, outgoing }) => voters.includes(raft.id) || outgoing.includes(raft.id)),
      this.name,
      () => `node ${raft.id} leads term ${raft.term}, and has no vote in the cluster`,
    );
  }

  #knownToBeCommitted({ commitIndex }: RaftInspection): IndexedConfiguration | undefined {
    return this.#committed.findLast(({ index }) => index <= commitIndex);
  }

  #scanLedger(): void {
    while (this.#scanned < this.#ledger.lastIndex) {
      const committed = this.#ledger.at(++this.#scanned);
      if (committed?.entry.kind !== 'configuration') continue;
      const { index, data } = committed.entry;
      this.#committed.push({ index, configuration: decodeConfiguration(data) });
    }
  }
}

function hasSameMembers(one: Configuration, other: Configuration): boolean {
  return formatMembers(one) === formatMembers(other);
}

function formatMembers({ voters, outgoing, learners }: Configuration): string {
  return [voters, outgoing, learners].join(';');
}

/** The configuration before this entry, if the log still contains it. */
function previousConfiguration(raft: RaftInspection, { index }: Entry): Configuration | undefined {
  const before = raft.entries.findLast((other) => other.kind === 'configuration' && other.index < index);
  return before === undefined ? undefined : decodeConfiguration(before.data);
}

/** Whether every quorum of one configuration overlaps with every quorum of the other. Tries all ways to split the nodes. */
function overlap(one: Configuration, other: Configuration): boolean {
  const ids = [...new Set([...one.voters, ...one.outgoing, ...other.voters, ...other.outgoing])];
  for (let side = 0; side < 2 ** ids.length; side++) {
    const mine = ids.filter((_, at) => (side & (1 << at)) !== 0);
    if (!isQuorum(one, mine)) continue;
    if (
      isQuorum(
        other,
        ids.filter((_, at) => (side & (1 << at)) === 0),
      )
    )
      return false;
  }
  return true;
}

function indexes(entries: readonly Entry[]): string {
  return entries.map(({ index }) => index).join(', ');
}
