import { setTimeout as sleep } from 'node:timers/promises';

/** A throttled process runs for this many ms of each period, as under a CPU quota. */
export const THROTTLE = { runsMs: 20, periodMs: 200 } as const;

/** Stops and continues a process in turn, while `isOn` returns true. The caller must then continue the process. */
export async function throttle(send: (signal: NodeJS.Signals) => void, isOn: () => boolean): Promise<void> {
  for (let stops = true; isOn(); stops = !stops) {
    send(stops ? 'SIGSTOP' : 'SIGCONT');
    await sleep(stops ? THROTTLE.periodMs - THROTTLE.runsMs : THROTTLE.runsMs);
  }
}
