import { bootstrapConfiguration, type Configuration } from '../../../../src/core/raft/configuration.ts';
import type { Entry, HardState } from '../../../../src/core/raft/entry.ts';
import type { RaftInspection } from '../../../../src/core/raft/inspection.ts';
import type { LogWrite } from '../../../../src/core/raft/log-writer.ts';
import type { Input } from '../../../../src/core/replica/shared/input.ts';
import type { Output } from '../../../../src/core/replica/shared/output.ts';
import type { DurableLog, TurnView } from '../../../../src/testing/simulation/properties/property.ts';
import { EMPTY_OUTPUT } from '../../../core/replica/empty-output.ts';

/** Default configuration of every node. */
const THREE: Configuration = bootstrapConfiguration(
  [1, 2, 3].map((id) => ({ id, address: '', incarnation: '' })),
);

/** Returns a command entry with this index and term. A different `byte` gives different contents. */
export function entry(index: number, term: number, byte = 0): Entry {
  return { index, term, kind: 'command', data: Uint8Array.of(byte) };
}

/** Returns a log with one entry for each given term, starting at index 1. */
export function log(...terms: readonly number[]): readonly Entry[] {
  return terms.map((term, at) => entry(at + 1, term));
}

/** State of a node as properties see it. By default, a follower in term 1 with an empty log. */
export function raft(id: number, changes: Partial<RaftInspection> = {}): RaftInspection {
  const base = changes.base ?? { index: 0, term: 0 };
  const entries = changes.entries ?? [];
  const entryAt = (index: number): Entry | undefined => entries[index - base.index - 1];
  return {
    id,
    role: 'follower',
    roleCause: 'start',
    term: 1,
    vote: undefined,
    leader: undefined,
    commitIndex: 0,
    appliedIndex: 0,
    isStateLost: false,
    stableIndex: base.index + entries.length,
    matchOf: () => undefined,
    transfer: undefined,
    leadsByTransfer: false,
    holdsLease: false,
    holdsLeaseAt: () => false,
    configuration: THREE,
    configurationIndex: 0,
    ...changes,
    base,
    entries,
    lastIndex: base.index + entries.length,
    entryAt,
    termAt: (index) => (index === base.index ? base.term : entryAt(index)?.term),
  };
}

/** Returns an intact disk with these entries. */
export function disk(
  entries: readonly Entry[] = [],
  hardState: HardState = { term: 1, vote: undefined },
  stateIndex = 0,
): DurableLog {
  return {
    hardState,
    base: { index: 0, term: 0 },
    lastIndex: entries.length,
    termAt: (index) => (index === 0 ? 0 : entries[index - 1]?.term),
    knows: ({ index, term }) => entries[index - 1]?.term === term,
    stateIndex,
  };
}

export interface Rest {
  readonly inputs?: readonly Input[];
  readonly output?: Partial<Output>;
  readonly disks?: readonly DurableLog[];
  readonly others?: readonly RaftInspection[];
  readonly nowMs?: number;
}

/**
 * Builds one turn of a node in a three-node cluster. Being synthetic, it can show a property a state that no correct
 * node ever reaches.
 */
export function turn(
  view: RaftInspection,
  { inputs = [], output = {}, disks = [], others = [], nowMs = 0 }: Rest = {},
): TurnView {
  return {
    id: view.id,
    raft: view,
    inputs,
    output: { ...EMPTY_OUTPUT, ...output },
    cluster: {
      members: [1, 2, 3],
      holdsLease: (id) => others.find((other) => other.id === id)?.holdsLease === true,
      durable: (id) => disks[id - 1] ?? disk(),
      nowMs: () => nowMs,
      raft: (id) => (id === view.id ? view : others.find((other) => other.id === id)),
    },
  };
}

/** Returns an empty log write with these fields overridden. */
export function write(changes: Partial<LogWrite>): LogWrite {
  return { id: 1, entries: [], ...changes };
}
