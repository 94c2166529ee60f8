import { assert, present } from '../../../src/lib/base/assert.ts';
import { type Action, type ActionKind, actionOf, readAction } from './action.ts';
import { Histories, SafetyError } from './history.ts';
import { type LocalMoves, moveOf } from './local-moves.ts';
import { VisitedSet } from './visited-set.ts';
import { WorldStack } from './world-stack.ts';

/** Limits of a search. All except `states` apply to each run. */
export interface Bounds {
  readonly terms: number;
  readonly commands: number;
  readonly crashes: number;
  /** Maximum number of in-flight messages. States with more are not expanded. */
  readonly inflight: number;
  /** Maximum number of distinct states. */
  readonly states: number;
  /** Maximum number of decisions in a run. */
  readonly decisions: number;
  /** Kinds of decisions that the search may make. */
  readonly decide: ReadonlySet<ActionKind>;
}

/** A violation, and the run that leads to it. */
export interface Counterexample {
  readonly violation: string;
  /** The steps from the start state. */
  readonly path: readonly Action[];
  /** Index of the start state, in the order in which start states were added. */
  readonly start: number;
}

/** Progress of a search. */
export interface Progress {
  /** Number of distinct states that were reached and checked. */
  readonly states: number;
  /** Number of states that were expanded. */
  readonly followed: number;
  /** Steps in the longest run. */
  readonly depth: number;
  /** All runs with at most this many decisions have been explored. */
  readonly complete: number;
  /** Number of decisions in the runs that are being explored now. */
  readonly level: number;
  /** Number of states skipped because too many messages were in flight. */
  readonly cut: number;
}

/**
 * A world is a list of numbers: one per node, then the flags, the history and the messages. These are the offsets after
 * the nodes.
 */
const FLAGS = 0;
const HISTORY = 1;
const HEAD = 2;
const LENGTH_MAX = 128;

/**
 * Explores every state that a cluster can reach with few decisions.
 *
 * In a run, some steps happen automatically: writes complete, and messages arrive one by one. Between them, the search
 * makes decisions, each at a cost of one: a node campaigns, proposes, crashes or is isolated; the next message or write
 * is delayed; or the next message is dropped or duplicated.
 *
 * All runs without a decision are explored first, then all with one, and so on, so a violation is found with the fewest
 * decisions. Once all runs with `complete` decisions are explored, no run within the bounds and with at most that many
 * decisions violates a property.
 *
 * A delayed message or write resumes by a decision, or when nothing else is left to do, so every order is possible.
 */
export class Search {
  readonly #moves: LocalMoves;
  readonly #bounds: Bounds;
  readonly #visited: VisitedSet;
  readonly #histories: Histories;
  readonly #nodes: number;
  #now = new WorldStack();
  #later = new WorldStack();
  #level = 0;
  #complete = -1;
  #cut = 0;
  #followed = 0;
  #depth = 0;
  #found: { slot: number; action: number; violation: string } | undefined;
  readonly #starts = new Map<number, number>();

  // The state being expanded, and the successor being built from it.
  readonly #world = new Int32Array(LENGTH_MAX);
  #length = 0;
  #slot = 0;
  readonly #next = new Int32Array(LENGTH_MAX);
  #nextLength = 0;

  constructor(moves: LocalMoves, nodes: number, bounds: Bounds) {
    this.#moves = moves;
    this.#nodes = nodes;
    this.#bounds = bounds;
    this.#visited = new VisitedSet(bounds.states);
    this.#histories = new Histories(moves);
  }

  get progress(): Progress {
    return {
      states: this.#visited.size,
      followed: this.#followed,
      depth: this.#depth,
      complete: this.#complete,
      level: this.#level,
      cut: this.#cut,
    };
  }

  /** Adds a start state: one number per node. */
  addStart(nodes: readonly number[]): void {
    this.#next.set([...nodes, 0, this.#histories.start()]);
    this.#nextLength = this.#nodes + HEAD;
    const slot = this.#reach(-1, 0);
    if (slot === -1) return;
    this.#starts.set(slot, this.#starts.size);
    this.#now.push(slot, this.#next, this.#nextLength);
  }

  /** Expands states until none are left, the limit is reached or a violation is found. Pauses after `pauseAfter` states. */
  run(pauseAfter: number): Counterexample | 'paused' | 'done' {
    for (let followed = 0; followed < pauseAfter; followed++) {
      if (this.#now.size === 0 && !this.#nextLevel()) return 'done';
      const { slot, length } = this.#now.pop(this.#world);
      // Another run reached this state with fewer decisions, so it has already been expanded.
      if (this.#visited.levelOf(slot) !== this.#level) continue;
      this.#slot = slot;
      this.#length = length;
      this.#followed += 1;
      if (this.#followed % 1_024 === 0) this.#depth = Math.max(this.#depth, this.#pathTo(slot).path.length);
      this.#expand();
      if (this.#found !== undefined) return this.#describe(this.#found);
      if (this.#visited.size >= this.#bounds.states) return 'done';
    }
    return 'paused';
  }

  #nextLevel(): boolean {
    this.#complete = this.#level;
    if (this.#later.size === 0 || this.#level === this.#bounds.decisions) return false;
    [this.#now, this.#later] = [this.#later, this.#now];
    this.#level += 1;
    return true;
  }

  #expand(): void {
    this.#automaticStep();
    if (this.#level === this.#bounds.decisions) return;
    for (let node = 0; node < this.#nodes && this.#found === undefined; node++) this.#decideNode(node);
    this.#decideNetwork();
  }

  /** Takes the next automatic step, and branches on the decisions that alter that step. */
  #automaticStep(): void {
    const stalled = this.#flag(STALLED);
    for (let node = 0; node < this.#nodes; node++) {
      if (this.#nodeInfo(node).isTurnDue) return this.#move(0, 'turn', node);
    }
    for (let node = 0; node < this.#nodes; node++) {
      if (this.#nodeInfo(node).writes === 0 || (stalled >> node) % 2 === 1) continue;
      this.#move(0, 'write', node);
      this.#copy();
      this.#setFlag(STALLED, stalled + 2 ** node);
      return this.#emit(1, 'stall', node, 0);
    }
    for (let at = this.#nodes + HEAD; at < this.#length; at++) {
      if (this.#world[at]! % 2 === 0) return this.#arrive(at);
    }
    for (let node = 0; node < this.#nodes; node++) {
      if (this.#nodeInfo(node).writes > 0) return this.#move(0, 'write', node);
    }
    if (this.#length > this.#nodes + HEAD) this.#deliver(0, 'deliver', this.#nodes + HEAD);
  }

  #arrive(at: number): void {
    const held = this.#world[at]!;
    if (this.#isCut(held >> 1)) return this.#deliver(0, 'lose', at);
    this.#deliver(0, 'deliver', at);
    this.#deliver(1, 'deliver-early', at);
    this.#deliver(1, 'repeat', at);
    this.#deliver(1, 'drop', at);
    this.#deliver(1, 'hold', at);
  }

  #decideNode(node: number): void {
    const { terms, commands, crashes } = this.#bounds;
    const info = this.#nodeInfo(node);
    if (!info.isLeader && info.term < terms) this.#move(1, 'campaign', node);
    if (info.isLeader && this.#flag(COMMANDS) < commands) this.#move(1, 'propose', node);
    if (info.isLeader || (info.leader !== undefined && !info.hasTicked)) this.#move(1, 'tick', node);
    if (info.appliedIndex >= info.firstIndex) this.#move(1, 'compact', node, info.appliedIndex);
    if (this.#flag(CRASHES) < crashes) {
      for (let surviving = 0; surviving <= info.writes; surviving++) this.#move(1, 'reboot', node, surviving);
    }
    if ((this.#flag(STALLED) >> node) % 2 === 1 && info.writes > 0) this.#move(1, 'write', node);
    this.#copy();
    const isolated = this.#flag(ISOLATED);
    if (isolated === node + 1) {
      this.#setFlag(ISOLATED, 0);
      this.#emit(1, 'heal', node, 0);
    } else if (isolated === 0 && this.#nodes > 1) {
      this.#setFlag(ISOLATED, node + 1);
      this.#emit(1, 'isolate', node, 0);
    }
  }

  /** Branches on delivering each delayed message. */
  #decideNetwork(): void {
    for (let at = this.#nodes + HEAD; at < this.#length && this.#found === undefined; at++) {
      const message = this.#world[at]!;
      const isFirst = message !== this.#world[at - 1];
      if (message % 2 === 1 && isFirst && !this.#isCut(message >> 1)) this.#deliver(1, 'deliver', at);
    }
  }

  #move(cost: 0 | 1, kind: ActionKind, node: number, detail = 0): void {
    this.#copy();
    if (kind === 'propose') this.#setFlag(COMMANDS, this.#flag(COMMANDS) + 1);
    if (kind === 'reboot') this.#setFlag(CRASHES, this.#flag(CRASHES) + 1);
    if (kind === 'write' || kind === 'reboot') this.#setFlag(STALLED, this.#flag(STALLED) & ~(2 ** node));
    this.#atNode(cost, kind, node, detail, moveOf(kind as Parameters<typeof moveOf>[0], detail));
  }

  #deliver(cost: 0 | 1, kind: ActionKind, at: number): void {
    const message = this.#world[at]! >> 1;
    this.#copy();
    this.#remove(at);
    if (kind === 'repeat' || kind === 'hold') this.#insert(message * 2 + 1);
    const node = this.#moves.messages.messageOf(message).to - 1;
    if (kind === 'drop' || kind === 'lose' || kind === 'hold') return this.#emit(cost, kind, node, message);
    const move = moveOf(kind === 'deliver-early' ? 'deliver-early' : 'deliver', message);
    this.#atNode(cost, kind, node, message, move);
  }

  /** Applies a move of one node to the new state, and checks the result. */
  #atNode(cost: 0 | 1, kind: ActionKind, node: number, detail: number, move: number): void {
    if (this.#found !== undefined || (cost === 1 && !this.#mayDecide(kind))) return;
    const action = actionOf(kind, node, detail);
    const { node: after, sent, violation } = this.#moves.make(this.#world[node]!, move);
    if (violation !== undefined) {
      this.#found = { slot: this.#slot, action, violation };
      return;
    }
    this.#next[node] = after;
    for (const message of sent) this.#insert(message * 2);
    const nodes = Array.from(this.#next.subarray(0, this.#nodes));
    const history = this.#nodes + HISTORY;
    try {
      this.#next[history] = this.#histories.after(this.#next[history]!, nodes, node);
    } catch (error) {
      if (!(error instanceof SafetyError)) throw error;
      this.#found = { slot: this.#slot, action, violation: error.message };
      return;
    }
    this.#emit(cost, kind, node, detail);
  }

  #emit(cost: 0 | 1, kind: ActionKind, node: number, detail: number): void {
    if (cost === 1 && !this.#mayDecide(kind)) return;
    if (this.#nextLength - this.#nodes - HEAD > this.#bounds.inflight) {
      this.#cut += 1;
      return;
    }
    const slot = this.#reach(cost, actionOf(kind, node, detail));
    if (slot === -1) return;
    (cost === 0 ? this.#now : this.#later).push(slot, this.#next, this.#nextLength);
  }

  /** Whether the search may make this decision. Resuming a delayed step or healing a partition is always allowed. */
  #mayDecide(kind: ActionKind): boolean {
    return kind === 'heal' || kind === 'deliver' || kind === 'write' || this.#bounds.decide.has(kind);
  }

  #reach(cost: -1 | 0 | 1, action: number): number {
    let low = 0x811c9dc5;
    let high = 0x9747b28c;
    for (let at = 0; at < this.#nextLength; at++) {
      const value = this.#next[at]!;
      low = Math.imul(low ^ value, 0x85ebca6b);
      low ^= low >>> 13;
      high = Math.imul(high ^ value, 0xc2b2ae35);
      high ^= high >>> 15;
      high = (high + low) | 0;
    }
    low = Math.imul(low ^ (low >>> 16), 0x7feb352d);
    low ^= low >>> 15;
    high = Math.imul(high ^ (high >>> 16), 0x846ca68b);
    high ^= high >>> 16;
    const parent = cost === -1 ? -1 : this.#slot;
    return this.#visited.reach(low >>> 0, high >>> 0, this.#level + Math.max(0, cost), parent, action);
  }

  #copy(): void {
    this.#next.set(this.#world.subarray(0, this.#length));
    this.#nextLength = this.#length;
  }

  #remove(at: number): void {
    this.#next.copyWithin(at, at + 1, this.#nextLength);
    this.#nextLength -= 1;
  }

  /** Inserts a message at its position in the order of arrival. */
  #insert(message: number): void {
    assert(this.#nextLength < LENGTH_MAX, 'there is room for the messages');
    const { messages } = this.#moves;
    const rank = messages.rankOf(message >> 1);
    let at = this.#nextLength;
    for (; at > this.#nodes + HEAD; at--) {
      const before = this.#next[at - 1]!;
      const rankBefore = messages.rankOf(before >> 1);
      if (rankBefore < rank || (rankBefore === rank && before <= message)) break;
      this.#next[at] = before;
    }
    this.#next[at] = message;
    this.#nextLength += 1;
  }

  #isCut(message: number): boolean {
    const isolated = this.#flag(ISOLATED);
    if (isolated === 0) return false;
    const { from, to } = this.#moves.messages.messageOf(message);
    return from === isolated || to === isolated;
  }

  #nodeInfo(node: number): ReturnType<LocalMoves['infoOf']> {
    return this.#moves.infoOf(this.#world[node]!);
  }

  #flag({ shift, bits }: Flag): number {
    return (this.#world[this.#nodes + FLAGS]! >> shift) & (2 ** bits - 1);
  }

  #setFlag({ shift, bits }: Flag, value: number): void {
    const at = this.#nodes + FLAGS;
    this.#next[at] = (this.#next[at]! & ~((2 ** bits - 1) << shift)) | (value << shift);
  }

  #describe({
    slot,
    action,
    violation,
  }: {
    slot: number;
    action: number;
    violation: string;
  }): Counterexample {
    const { start, path } = this.#pathTo(slot);
    return { violation, path: [...path, action].map(readAction), start };
  }

  #pathTo(slot: number): { readonly start: number; readonly path: readonly number[] } {
    const path: number[] = [];
    let at = slot;
    for (;;) {
      const { parent, action } = this.#visited.originOf(at);
      if (parent === at) break;
      path.push(action);
      at = parent;
    }
    return { start: present(this.#starts.get(at), 'every path begins at a start'), path: path.reverse() };
  }
}

interface Flag {
  readonly shift: number;
  readonly bits: number;
}

const ISOLATED: Flag = { shift: 0, bits: 3 };
const CRASHES: Flag = { shift: 3, bits: 4 };
const COMMANDS: Flag = { shift: 7, bits: 4 };
const STALLED: Flag = { shift: 11, bits: 5 };
