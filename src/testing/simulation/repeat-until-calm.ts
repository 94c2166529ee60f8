import type { World } from './world.ts';

/** Calls `action` after each delay, until the faults stop. */
export function repeatUntilCalm(world: World, nextDelayUs: () => number, action: () => void): void {
  world.events.after(nextDelayUs(), () => {
    if (world.calmed) return;
    action();
    repeatUntilCalm(world, nextDelayUs, action);
  });
}
