import type { SimulatedNode } from '../nodes/simulated-node.ts';
import type { World } from '../world.ts';

/** State of one node at one point in time. */
export type Glyph = 'leader' | 'candidate' | 'follower' | 'paused' | 'down';

export interface Sample {
  readonly atMs: number;
  readonly nodes: readonly Glyph[];
  /** Highest term of any node. */
  readonly term: number;
  /** Number of links that are cut, counting each direction separately. */
  readonly cuts: number;
  /** Number of calls that succeeded since the previous sample. */
  readonly acknowledged: number;
}

const EVERY_MS = 250;

/** Records the course of a run for display: one sample every 250 ms of virtual time. */
export class Timeline {
  readonly samples: Sample[] = [];
  readonly #world: World;
  #calls = 0;

  constructor(world: World) {
    this.#world = world;
    this.#schedule();
  }

  #schedule(): void {
    this.#world.events.after(EVERY_MS * 1000, () => {
      this.#sample();
      this.#schedule();
    });
  }

  #sample(): void {
    const { events, nodes, network, calls } = this.#world;
    const fresh = calls.slice(this.#calls);
    this.#calls = calls.length;
    this.samples.push({
      atMs: events.nowUs / 1000,
      nodes: nodes.map(glyphOf),
      term: Math.max(...nodes.map(({ replica }) => replica?.inspect().term ?? 0)),
      cuts: network.cuts,
      acknowledged: fresh.filter(({ answer }) => answer.kind === 'ok').length,
    });
  }
}

/** Returns how a node is shown: by its role, unless it is down or paused. */
export function glyphOf(node: SimulatedNode): Glyph {
  if (node.replica === undefined) return 'down';
  if (node.paused) return 'paused';
  const { role } = node.replica.inspect();
  return role === 'pre-candidate' ? 'candidate' : role;
}
