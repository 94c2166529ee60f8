import type { Index, NodeId, Term } from '../../lib/base/flavor.ts';

/**
 * Purpose of an entry:
 * - `noop` opens a leader's term (Raft paper, section 8).
 * - `command` is applied by the state machines.
 * - `configuration` lists the members from this entry on (thesis, chapter 4).
 */
export type EntryKind = 'noop' | 'command' | 'configuration';

/** An entry of the replicated log. The leader that creates it encodes it once, and `data` never changes after that. */
export interface Entry {
  readonly index: Index;
  readonly term: Term;
  readonly kind: EntryKind;
  /** Opaque to Raft for a command, empty for a noop, made by `encodeConfiguration` for a configuration. */
  readonly data: Uint8Array;
}

/** Index and term of an entry. */
export interface Position {
  readonly index: Index;
  readonly term: Term;
}

/** A node's persistent state. It is on disk before any response that depends on it is sent (Raft paper, figure 2). */
export interface HardState {
  readonly term: Term;
  /** Node that got this node's vote in `term`; undefined if none did. */
  readonly vote: NodeId | undefined;
}

/**
 * Whether a node that has applied the entry at `applied` has also applied the one at `position`, or never will. Once an
 * entry of a later term is applied, an earlier term's entry that is still missing was never committed.
 */
export function hasReached(applied: Position, position: Position): boolean {
  return applied.index >= position.index || applied.term > position.term;
}
