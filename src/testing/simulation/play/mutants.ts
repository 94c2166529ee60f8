import type { Message } from '../../../core/raft/message.ts';
import type { Mutant, World } from '../world.ts';

interface MutantKind {
  /** Explanation shown once the bug has been found. */
  readonly what: string;
  readonly make: (world: World) => Mutant;
}

export const MUTANT_NAMES = ['ash', 'birch', 'cedar'] as const;
export type MutantName = (typeof MUTANT_NAMES)[number];

/** Mutants: deliberate bugs that can be injected into nodes for a user to find. They violate real guarantees. */
export const MUTANTS: Readonly<Record<MutantName, MutantKind>> = {
  ash: {
    what: 'A node that restarts has forgotten its vote, so it can vote twice in one term.',
    make: () => ({
      onRestore: (restored) => ({ ...restored, hardState: { ...restored.hardState, vote: undefined } }),
    }),
  },
  birch: {
    what: 'A node serves reads from its own data, without checking that it is up to date.',
    make: () => ({
      onInput: (input) =>
        input.kind === 'query' && input.consistency === 'linearizable'
          ? { ...input, consistency: 'stale' }
          : input,
      onReply: (reply) => (reply.kind === 'result' ? { ...reply, staleMs: 0 } : reply),
    }),
  },
  cedar: {
    what: 'A node acknowledges entries on behalf of the next node, if that one is down.',
    make: (world) => ({ onSend: (message) => [message, ...forged(world, message)] }),
  },
};

/** Forges an acknowledgement from the node with the next id, if that node is down. */
function forged({ nodes }: World, message: Message): readonly Message[] {
  if (message.kind !== 'append-accepted') return [];
  const { from, to } = message;
  const nextNode = nodes[from % nodes.length];
  const isSilent = nextNode !== undefined && !nextNode.up && nextNode.id !== to;
  return isSilent ? [{ ...message, from: nextNode.id }] : [];
}
