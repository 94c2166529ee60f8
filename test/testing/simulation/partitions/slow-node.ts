import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import type { World } from '../../../../src/testing/simulation/world.ts';

export const SLOW_PARTS = ['disk', 'processor', 'link'] as const;
export type SlowPart = (typeof SLOW_PARTS)[number];

/** Time for which a throttled process runs between two pauses. */
const RUNS_MS = 20;

/** Makes a node's syncs, pauses or round trips take up to `byMs`. Returns a function that ends this. */
export function slowDown(world: World, id: NodeId, part: SlowPart, byMs: number): () => void {
  const { network, events, swarm } = world;
  if (part === 'disk') {
    world.node(id).slowDisk((byMs * 1000) / swarm.disk.writeMaxUs);
    return () => world.node(id).slowDisk(1);
  }
  if (part === 'link') {
    network.slowLinksUs.set(id, byMs * 500);
    return () => network.slowLinksUs.delete(id);
  }
  let isFinished = false;
  const pause = (): void => {
    if (isFinished || world.calmed) return;
    world.perform({ kind: 'pause', target: id, lastsMs: byMs });
    events.after((byMs + RUNS_MS) * 1000, pause);
  };
  pause();
  return () => (isFinished = true);
}
