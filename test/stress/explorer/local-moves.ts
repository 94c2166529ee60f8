import { createHash } from 'node:crypto';
import type { Configuration } from '../../../src/core/raft/configuration.ts';
import type { Message } from '../../../src/core/raft/message.ts';
import type { RaftConfig } from '../../../src/core/raft/raft-config.ts';
import type { Raft } from '../../../src/core/raft/raft.ts';
import { assert, present } from '../../../src/lib/base/assert.ts';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import { deepCopy, describe } from './copy.ts';
import {
  codeOf,
  completeWrite,
  endTurn,
  type EntryCode,
  type LocalNode,
  MAX_RANDOM,
  reboot,
  renumberWrites,
} from './local-node.ts';
import { MessageTable } from './message-table.ts';

/**
 * Moves of a single node. A move's detail is the delivered message, the number of writes that survive a reboot, or the
 * index of a compaction.
 */
export const MOVES = [
  'campaign',
  'propose',
  'tick',
  'reboot',
  'compact',
  'write',
  'deliver',
  'deliver-early',
  'turn',
] as const;
/** Kind of a move of a single node. */
export type MoveKind = (typeof MOVES)[number];

/** Encodes a move as one number: its kind, and its detail below 2^23. */
export function moveOf(kind: MoveKind, detail = 0): number {
  return MOVES.indexOf(kind) * DETAILS + detail;
}

/** Decodes a move. */
export function readMove(move: number): { readonly kind: MoveKind; readonly detail: number } {
  return {
    kind: present(MOVES[Math.floor(move / DETAILS)], 'the move is one of ours'),
    detail: move % DETAILS,
  };
}

const DETAILS = 2 ** 23;
const ALL_MOVES = DETAILS * 2 ** 4;

/** Information about a node that the search uses. */
export interface ExploredNodeInfo {
  readonly id: NodeId;
  readonly isLeader: boolean;
  readonly leader: NodeId | undefined;
  readonly term: number;
  /** The whole in-memory log. Compacted entries are taken from the state. */
  readonly log: readonly EntryCode[];
  /** The whole log on disk. Compacted entries are taken from the state. */
  readonly stored: readonly EntryCode[];
  readonly firstIndex: number;
  readonly appliedIndex: number;
  readonly commitIndex: number;
  readonly writes: number;
  /** Whether the node still has to finish its turn. */
  readonly isTurnDue: boolean;
  readonly hasTicked: boolean;
}

/** Result of a move of a single node. */
export interface MoveResult {
  /** Number of the node's state after the move. */
  readonly node: number;
  /** Numbers of the messages that the node sent. */
  readonly sent: readonly number[];
  /** Message of the check that failed; undefined if none did. */
  readonly violation: string | undefined;
}

/**
 * Memoizes the moves of single nodes on the real core. A node in a given state always reacts to an input in the same
 * way. A search over whole clusters meets the same node state a thousand times, and runs the core only the first time.
 */
export class LocalMoves {
  readonly messages: MessageTable = new MessageTable();
  readonly #core: typeof Raft;
  readonly #configs: ReadonlyMap<NodeId, RaftConfig>;
  readonly #shared: ReadonlySet<unknown>;
  readonly #nodes: LocalNode[] = [];
  readonly #infos: ExploredNodeInfo[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #results = new Map<number, MoveResult>();

  constructor(core: typeof Raft, configs: readonly RaftConfig[], configuration: Configuration) {
    this.#core = core;
    this.#configs = new Map(configs.map((config) => [config.id, config]));
    this.#shared = new Set<unknown>([MAX_RANDOM, configuration, ...configs]);
  }

  /** Number of distinct node states so far. */
  get nodes(): number {
    return this.#nodes.length;
  }

  /** Number of distinct moves so far. */
  get made(): number {
    return this.#results.size;
  }

  infoOf(node: number): ExploredNodeInfo {
    return present(this.#infos[node], 'the node is known');
  }

  /** Returns the number of this node state. Equal states have equal numbers. */
  numberOf(node: LocalNode): number {
    renumberWrites(node);
    const hash = createHash('md5').update(describe(node, this.#shared)).digest('base64');
    const known = this.#numbers.get(hash);
    if (known !== undefined) return known;
    const number = this.#nodes.length;
    this.#numbers.set(hash, number);
    this.#nodes.push(node);
    this.#infos.push(infoOf(node));
    return number;
  }

  make(node: number, move: number): MoveResult {
    const key = node * ALL_MOVES + move;
    const known = this.#results.get(key);
    if (known !== undefined) return known;
    const result = this.#make(node, move);
    this.#results.set(key, result);
    return result;
  }

  #make(from: number, move: number): MoveResult {
    const before = this.infoOf(from);
    const copy = deepCopy(present(this.#nodes[from], 'the node is known'), this.#shared);
    try {
      const { node, sent } = this.#perform(copy, before.id, move);
      const number = this.numberOf(node);
      const after = this.infoOf(number);
      if (before.isLeader && after.isLeader && before.term === after.term) {
        assert(startsWith(after.log, before.log), 'a leader only appends to its log');
      }
      return {
        node: number,
        sent: sent.map((message) => this.messages.numberOf(message)),
        violation: undefined,
      };
    } catch (error) {
      return { node: from, sent: [], violation: error instanceof Error ? error.message : String(error) };
    }
  }

  #perform(node: LocalNode, id: NodeId, move: number): { node: LocalNode; sent: readonly Message[] } {
    const { kind, detail } = readMove(move);
    const { raft } = node;
    switch (kind) {
      case 'campaign':
        raft.campaign();
        break;
      case 'propose':
        raft.propose([Uint8Array.of(id)]);
        break;
      case 'tick':
        raft.tick();
        break;
      case 'compact':
        raft.compact(detail);
        break;
      case 'write':
        completeWrite(node);
        break;
      case 'deliver':
        raft.step(this.messages.messageOf(detail));
        break;
      case 'deliver-early':
        raft.step(this.messages.messageOf(detail));
        return { node, sent: [] };
      case 'reboot': {
        const config = present(this.#configs.get(id), 'the node is of the cluster');
        const restarted = reboot(this.#core, config, node, detail);
        return { node: restarted, sent: endTurn(restarted) };
      }
      case 'turn':
        break;
    }
    return { node, sent: endTurn(node) };
  }
}

function infoOf({ raft, disk, writes, state }: LocalNode): ExploredNodeInfo {
  const { id, term, role, leader, commitIndex, appliedIndex, entries, base } = raft.inspect();
  return {
    id,
    isLeader: role === 'leader',
    leader,
    term,
    log: [...state.slice(0, base.index), ...entries.map(codeOf)],
    stored: [...state.slice(0, disk.base.index), ...disk.entries.map(codeOf)],
    firstIndex: base.index + 1,
    appliedIndex,
    commitIndex,
    writes: writes.length,
    isTurnDue: raft.hasReady,
    hasTicked:
      (raft as unknown as { readonly $state: { readonly electionElapsedTicks: number } }).$state
        .electionElapsedTicks > 0,
  };
}

function startsWith(list: readonly number[], start: readonly number[]): boolean {
  return start.every((item, at) => list[at] === item);
}
