import type { NodeId } from '../../lib/base/flavor.ts';
import type { SimulatedNode } from '../../testing/simulation/nodes/simulated-node.ts';
import type { PlayedRun } from '../../testing/simulation/play/played-run.ts';
import type { TimelineEvent } from './play-protocol.ts';

const LINES_MAX = 100;

/** A timeline that describes a run in sentences. Each sample compares the nodes and calls with their previous state. */
export class EventTimeline {
  #lines: TimelineEvent[] = [];
  readonly #states = new Map<NodeId, string>();
  #actionCount = 0;
  /** Calls whose responses have already been reported. */
  readonly #reportedCalls = new Set<number>();

  /** Returns the same array until a new event occurs. */
  get lines(): readonly TimelineEvent[] {
    return this.#lines;
  }

  sample(run: PlayedRun): void {
    const added: TimelineEvent[] = run.actions
      .slice(this.#actionCount, run.done)
      .map(({ atUs, text }) => ({ atMs: atUs / 1_000, text, isDeed: true }));
    this.#actionCount = run.done;
    const report = (text: string): void => void added.push({ atMs: run.nowUs / 1_000, text, isDeed: false });
    for (const node of run.stage.world.nodes) {
      const state = stateOf(node);
      const before = this.#states.get(node.id) ?? 'follows';
      if (state !== before) report(`Node ${node.id} ${changeOf(before, state, node)}.`);
      this.#states.set(node.id, state);
    }
    for (const { number, node, text, answer, endUs } of run.stage.calls.all.slice(-LINES_MAX)) {
      if (endUs === undefined || this.#reportedCalls.has(number)) continue;
      this.#reportedCalls.add(number);
      report(`Node ${node} responds to “${text}”: ${answer}.`);
    }
    if (added.length > 0) this.#lines = [...this.#lines, ...added].slice(-LINES_MAX);
  }
}

function stateOf({ isRetired: gone, paused, replica }: SimulatedNode): string {
  if (gone) return 'gone';
  if (replica === undefined) return 'down';
  if (paused) return 'paused';
  const { role } = replica.inspect();
  return role === 'leader' ? 'leads' : role === 'follower' ? 'follows' : 'asks';
}

function changeOf(before: string, state: string, { replica }: SimulatedNode): string {
  const term = replica?.inspect().term;
  switch (state) {
    case 'gone':
      return 'has left the cluster';
    case 'down':
      return 'is down';
    case 'paused':
      return 'is paused';
    case 'leads':
      return `is the leader in term ${term}`;
    case 'asks':
      return 'has no contact with a leader, and requests votes';
    default:
      if (before === 'leads') return 'is no longer the leader';
      return before === 'asks' ? 'is a follower again' : 'is up again';
  }
}
