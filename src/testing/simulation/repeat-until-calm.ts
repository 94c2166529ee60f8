import type { World } from './world.ts';

/** Calls `act` after each delay, until the faults stop. */
export function repeatUntilCalm(world: World, nextDelayUs: () => number, act: () => void): void {
  world.events.after(nextDelayUs(), () => {
    if (world.calmed) return;
    act();
    repeatUntilCalm(world, nextDelayUs, act);
  });
}
