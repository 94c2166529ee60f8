import type { Configuration } from '../../../core/raft/configuration.ts';
import { present } from '../../../lib/base/assert.ts';
import type { Index, NodeId } from '../../../lib/base/flavor.ts';
import { claim } from '../violation.ts';
import { isQuorum, type Ledger, type Property, type TurnView } from './property.ts';

/**
 * An entry is committed only after a quorum has it on stable storage. The quorum is taken from the configuration
 * that the leader uses when it commits.
 *
 * A node that later lost the entry to corruption still counts if it knows what it lost, because such a node votes for
 * no candidate that lacks the entry.
 */
export class CommittedIsDurable implements Property {
  readonly name = 'committed is durable on a majority';
  readonly #ledger: Ledger;
  #checkedIndex: Index = 0;
  /** Cluster membership as each node saw it after its last call of `Replica.turn`. */
  readonly #configurations = new Map<NodeId, Configuration>();

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  afterTurn({ id, raft, cluster }: TurnView): void {
    const before = this.#configurations.get(id);
    if (before !== raft.configuration) this.#configurations.set(id, raft.configuration);
    const last = this.#ledger.lastIndex;
    if (this.#checkedIndex === last) return;
    // Checks only the last committed entry: by the log matching property, a node that has it has all earlier ones too.
    const term = present(this.#ledger.at(last), 'what is committed is in the ledger').entry.term;
    const holders = cluster.members.filter((member) => {
      const durable = cluster.durable(member);
      return durable.base.index >= last || durable.knows({ index: last, term });
    });
    claim(
      // The previous configuration also counts: one `Replica.turn` may commit entries and then change the configuration.
      isQuorum(raft.configuration, holders) || (before !== undefined && isQuorum(before, holders)),
      this.name,
      () =>
        `entry ${last} of term ${term} is committed, but only on the disks of ${holders.join(', ') || 'none'}`,
    );
    this.#checkedIndex = last;
  }
}
