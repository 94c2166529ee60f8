import type { Entry } from '../../../core/raft/entry.ts';
import type { RaftInspection } from '../../../core/raft/inspection.ts';
import type { Index, NodeId, Term } from '../../../lib/base/flavor.ts';
import { claim } from '../violation.ts';
import { type Property, sameEntry, type TurnView } from './property.ts';

interface Known {
  readonly entry: Entry;
  /** Term of the preceding entry. Undefined if the log no longer contained that entry. */
  readonly previousTerm: Term | undefined;
}

/**
 * If two logs contain an entry with the same index and term, the logs are identical up to that entry (Raft paper, figure 3).
 *
 * Each entry, and the term of its predecessor, is compared with the first entry seen with that index and term. The equality
 * of all earlier entries follows by induction.
 */
export class LogMatching implements Property {
  readonly name = 'log matching';
  /** The distinct entries that logs have contained at each index, one per term. */
  readonly #entries = new Map<Index, Known[]>();

  afterTurn({ id, raft, output }: TurnView): void {
    for (const entry of output.write?.entries ?? []) this.#check(id, raft, entry);
  }

  restarted(id: NodeId, raft: RaftInspection): void {
    for (const entry of raft.entries) this.#check(id, raft, entry);
  }

  #check(id: NodeId, raft: RaftInspection, entry: Entry): void {
    const previousTerm = entry.index === 1 ? 0 : raft.termAt(entry.index - 1);
    const known = this.#entries.getOrInsertComputed(entry.index, () => []);
    const same = known.find((each) => each.entry.term === entry.term);
    if (same === undefined) {
      known.push({ entry, previousTerm });
      return;
    }
    const where = (): string => `node ${id}, entry ${entry.index} of term ${entry.term}`;
    claim(
      sameEntry(same.entry, entry),
      this.name,
      () => `${where()}: its content differs from another log's`,
    );
    if (previousTerm === undefined || same.previousTerm === undefined) return;
    claim(
      previousTerm === same.previousTerm,
      this.name,
      () => `${where()} follows term ${previousTerm} here and term ${same.previousTerm} in another log`,
    );
  }
}
