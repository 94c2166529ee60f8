import { readSpares } from '../../../core/machine/features/spare/spare-records.ts';
import { SPARE_AFTER_MS, SPARES } from '../../../core/machine/features/spare/spare-requests.ts';
import { decodeConfiguration } from '../../../core/raft/configuration-codec.ts';
import { applyChange, type Configuration, isJoint } from '../../../core/raft/configuration.ts';
import type { Message } from '../../../core/raft/message.ts';
import type { Replica } from '../../../core/replica/replica.ts';
import type { Input } from '../../../core/replica/shared/input.ts';
import { linkInTerm, type TurnView } from '../properties/property.ts';
import type { Coverage } from '../reports/coverage.ts';
import { claim } from '../violation.ts';

const NAME = 'spares wait';

/**
 * Checks the membership changes that leaders make automatically. Exactly one spare node must replace exactly one
 * voter, and that voter must not have responded to this leader for at least the minimum replacement delay. Responses
 * before the leader's term are not checked, since the leader knows about that time only from the log.
 */
export class SpareReplacementChecker {
  readonly #coverage: Coverage;
  /** When each leader last received a response from each node in its term, by the leader's clock. */
  readonly #lastResponseMs = new Map<number, number>();
  /** Cluster membership as each node saw it after its last call of `Replica.turn`. */
  readonly #configurations = new Map<number, Configuration>();

  constructor(coverage: Coverage) {
    this.#coverage = coverage;
  }

  turned({ id, raft, inputs, output, cluster }: TurnView): void {
    const before = this.#configurations.get(id);
    this.#configurations.set(id, raft.configuration);
    if (raft.role !== 'leader') return;
    const nowMs = cluster.nowMs(id);
    for (const input of inputs) {
      if (input.kind === 'message' && isResponse(input.message) && input.message.term === raft.term)
        this.#lastResponseMs.set(linkInTerm(id, raft.term, input.message.from), nowMs);
    }
    if (before === undefined || isJoint(before) || inputs.some(isMemberChangeRequest)) return;
    for (const { kind, data, term } of output.write?.entries ?? []) {
      if (kind !== 'configuration' || term !== raft.term) continue;
      const after = decodeConfiguration(data);
      const gone = before.voters.filter((voter) => !after.voters.includes(voter));
      const come = after.voters.filter((voter) => !before.voters.includes(voter));
      const [former] = gone;
      if (former === undefined && come.length === 0) continue;
      claim(
        gone.length === 1 && come.length === 1 && before.learners.includes(come[0] ?? 0) && former !== id,
        NAME,
        () => `node ${id} automatically replaces ${gone.join(', ')} with ${come.join(', ')}`,
      );
      const lastResponseMs = this.#lastResponseMs.get(linkInTerm(id, raft.term, former ?? 0)) ?? -Infinity;
      claim(
        nowMs - lastResponseMs >= SPARE_AFTER_MS.min,
        NAME,
        () => `node ${id} replaces node ${former}, which it heard ${nowMs - lastResponseMs} ms ago`,
      );
      this.#coverage.count('silent voter replaced by a spare');
    }
  }
}

/**
 * Whether a message is a response to the leader. Vote requests do not count, because a node that cannot hear the
 * leader may still send them, although that node is useless as a voter.
 */
function isResponse({ kind }: Message): boolean {
  return kind === 'heartbeat-response' || kind === 'append-accepted' || kind === 'append-rejected';
}

function isMemberChangeRequest({ kind }: Input): boolean {
  return kind === 'change-members' || kind === 'leave-joint';
}

/** Returns the membership after a spare node has replaced a voter. Empty unless such a replacement is pending. */
export function afterReplacement({ configuration, records }: Replica): readonly Configuration[] {
  const { replacement } = readSpares(records.space(SPARES));
  if (replacement === undefined || isJoint(configuration)) return [];
  const { former, spare } = replacement;
  const changes = [{ kind: 'promote', id: spare } as const, { kind: 'remove', id: former } as const];
  const next = applyChange(configuration, { changes, transition: 'auto' });
  return 'refused' in next ? [] : [next];
}
