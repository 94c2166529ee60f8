import { textKey } from '../../../lib/base/binary-string.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { linksBetween, linksWhere, type NodeLink } from '../faults/links.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';
import type { Stage } from './stage.ts';

const KEY_LENGTH_MAX = 100;

/** Rejects the arguments of an action with BAD_REQUEST. */
export function refuse(message: string): never {
  throw new StoreError('BAD_REQUEST', message);
}

export function numberOf(
  word: string | undefined,
  min: number,
  max: number = Number.MAX_SAFE_INTEGER,
): number {
  const number = /^\d+$/.test(word ?? '') ? Number(word) : Number.NaN;
  if (number >= min && number <= max) return number;
  return refuse(`${JSON.stringify(word ?? '')} is not an integer from ${min} to ${max}`);
}

export function nodeOf({ world }: Stage, word: string | undefined): SimulatedNode {
  return world.node(numberOf(word, 1, world.nodes.length));
}

export function leaderOf({ world }: Stage): SimulatedNode {
  return world.leader ?? refuse('there is no leader: let time pass until one is elected');
}

export function keyOf(word: string | undefined): string {
  if (word === undefined || word.length > KEY_LENGTH_MAX)
    return refuse(`specify a key of at most ${KEY_LENGTH_MAX} characters`);
  return textKey(word);
}

/** Parses `A B`, `A>B`, sides such as `1,2/3,4,5`, or a single node, which means all of its links. */
export function parseLinks(stage: Stage, args: readonly string[]): readonly NodeLink[] {
  if (args.some((word) => word.includes('/'))) return parseSides(stage, args.join(' '));
  const [from, to] = args.join(' ').split(/[\s>]+/);
  const one = nodeOf(stage, from).id;
  if (to === undefined || to === '') return linksWhere(stage.ids, (a, b) => a === one || b === one);
  const other = nodeOf(stage, to).id;
  return args.join(' ').includes('>') ? [[one, other]] : linksBetween(one, other);
}

/** Returns the links between nodes on different sides. */
function parseSides(stage: Stage, text: string): readonly NodeLink[] {
  const sides = new Map<number, number>();
  for (const [side, words] of text.split('/').entries())
    for (const word of words.split(',')) {
      const { id } = nodeOf(stage, word.trim());
      if (sides.has(id)) refuse(`node ${id} is named twice`);
      sides.set(id, side);
    }
  return linksWhere([...sides.keys()], (one, other) => sides.get(one) !== sides.get(other));
}
