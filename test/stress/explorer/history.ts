import { present } from '../../../src/lib/base/assert.ts';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import type { LocalMoves, ExploredNodeInfo } from './local-moves.ts';
import { type EntryCode, termOf } from './local-node.ts';

/**
 * What the checks need to know about a run: the leader of each term, the committed entries, and the terms in which they
 * were committed.
 */
interface History {
  readonly leaders: readonly (NodeId | undefined)[];
  readonly committed: readonly EntryCode[];
  readonly committedIn: readonly number[];
}

/** Thrown when a run violates a safety property. */
export class SafetyError extends Error {}

/**
 * Checks Raft's safety properties after every move (Raft paper, figure 3), and tracks the history that this needs. The
 * history is part of the state: runs with different histories are in different states.
 */
export class Histories {
  readonly #moves: LocalMoves;
  readonly #histories: History[] = [];
  readonly #numbers = new Map<string, number>();

  constructor(moves: LocalMoves) {
    this.#moves = moves;
  }

  get size(): number {
    return this.#histories.length;
  }

  /** Returns the history before the first move. */
  start(): number {
    return this.#numberOf({ leaders: [], committed: [], committedIn: [] });
  }

  /**
   * Checks the nodes after node `changed` has made a move, and returns the new history.
   *
   * @throws SafetyError if a property is violated
   */
  after(history: number, nodes: readonly number[], changed: number): number {
    const known = present(this.#histories[history], 'the history is known');
    const infos = nodes.map((node) => this.#moves.infoOf(node));
    const own = present(infos[changed], 'the node is of the cluster');
    const others = infos.filter((other) => other !== own);
    for (const other of others) checkLogMatching(own, other);
    const elected = withLeader(known, own);
    const next = withCommitted(elected, own, infos);
    checkStored(next, infos);
    for (const one of infos) checkCompleteness(next, one);
    return next === known ? history : this.#numberOf(next);
  }

  #numberOf(history: History): number {
    const { leaders, committed, committedIn } = history;
    const text = `${leaders.map((leader) => leader ?? 0).join()};${committed.join()};${committedIn.join()}`;
    const number = this.#numbers.get(text) ?? this.#histories.length;
    if (number === this.#histories.length) {
      this.#numbers.set(text, number);
      this.#histories.push(history);
    }
    return number;
  }
}

/** Checks election safety: a term has at most one leader. */
function withLeader(history: History, node: ExploredNodeInfo): History {
  if (!node.isLeader) return history;
  const known = history.leaders[node.term];
  if (known === node.id) return history;
  if (known !== undefined) throw new SafetyError(`nodes ${known} and ${node.id} both lead term ${node.term}`);
  const leaders = Array.from({ length: Math.max(history.leaders.length, node.term + 1) }, (_, term) =>
    term === node.term ? node.id : history.leaders[term],
  );
  return { ...history, leaders };
}

/** Checks log matching: if two logs hold the same entry at an index, they are equal up to there. */
function checkLogMatching(one: ExploredNodeInfo, other: ExploredNodeInfo): void {
  let isSame = true;
  for (let at = 0; at < Math.min(one.log.length, other.log.length); at++) {
    const [mine = 0, theirs = 0] = [one.log[at], other.log[at]];
    if (!isSame && termOf(mine) === termOf(theirs)) {
      throw new SafetyError(
        `nodes ${one.id} and ${other.id} hold entry ${at + 1} of one term, but not the same before`,
      );
    }
    if (mine !== theirs) {
      if (termOf(mine) === termOf(theirs)) {
        throw new SafetyError(`nodes ${one.id} and ${other.id} hold different entries ${at + 1} of one term`);
      }
      isSame = false;
    }
  }
}

/** Checks state machine safety: a committed entry is the same on every node, and stays the same. */
function withCommitted(history: History, node: ExploredNodeInfo, all: readonly ExploredNodeInfo[]): History {
  const { committed, committedIn } = history;
  for (let at = 0; at < Math.min(node.commitIndex, committed.length); at++) {
    if (node.log[at] !== committed[at])
      throw new SafetyError(`node ${node.id} commits another entry ${at + 1}`);
  }
  if (node.commitIndex <= committed.length) return history;
  const more = node.log.slice(committed.length, node.commitIndex);
  return {
    ...history,
    committed: [...committed, ...more],
    // The first node to commit is the leader. A follower learns of the commit in a later turn.
    committedIn: [
      ...committedIn,
      ...more.map(() =>
        Math.min(...all.filter((one) => one.commitIndex >= node.commitIndex).map((one) => one.term)),
      ),
    ],
  };
}

/** Checks that committed entries are on the disks of a majority. */
function checkStored({ committed }: History, all: readonly ExploredNodeInfo[]): void {
  for (let at = 0; at < committed.length; at++) {
    let holders = 0;
    for (const { stored } of all) if (stored[at] === committed[at]) holders += 1;
    if (holders * 2 <= all.length)
      throw new SafetyError(`entry ${at + 1} is committed and not on the disks of a majority`);
  }
}

/** Checks leader completeness: a leader holds everything that was committed in earlier terms. */
function checkCompleteness({ committed, committedIn }: History, node: ExploredNodeInfo): void {
  if (!node.isLeader) return;
  for (let at = 0; at < committed.length; at++) {
    if ((committedIn[at] ?? 0) < node.term && node.log[at] !== committed[at]) {
      throw new SafetyError(
        `node ${node.id} leads term ${node.term} without entry ${at + 1}, which is committed`,
      );
    }
  }
}
