import { setTimeout as sleep } from 'node:timers/promises';
import type { CallResult } from '../history.ts';
import type { WorkloadClient, Workload } from './workload.ts';

export const SERVICE = 'nemesis';
export const TTL_MS = 3_000;
export const DEREGISTER_AFTER_MS = 3_000;

/** Each client registers an instance, sends heartbeats for it and looks up the others. Sometimes it stops its heartbeats. */
export function registryWorkload(seats: number): Workload {
  return {
    name: 'registry',
    seats,
    async run(seat: WorkloadClient): Promise<void> {
      for (let generation = 0; !seat.stopped; generation++)
        await runInstance(seat, `${seat.name}.${generation}`);
    },
  };
}

async function runInstance(seat: WorkloadClient, id: string): Promise<void> {
  const { client, random } = seat;
  const description = { service: SERVICE, id, address: '127.0.0.1', port: 1 };
  const limits = { ttlMs: TTL_MS, deregisterAfterMs: DEREGISTER_AFTER_MS };
  const registered = await seat.call({ op: 'register', key: id }, async () => {
    const { revision } = await client.registry.registerOnce({ ...description, ...limits });
    return { revision };
  });
  await seat.pause();
  if (registered.outcome === 'fail') return;
  for (let beats = random.integer(5, 60); beats > 0 && !seat.stopped; beats--) {
    const beat = await seat.call({ op: 'heartbeat', key: id }, async () => ({
      output: (await client.registry.heartbeat(SERVICE, id)).known,
    }));
    if (beat.output === false) return; // The instance expired; `checkRegistry` decides whether that was allowed.
    await lookUp(seat);
    await sleep(random.integer(0, TTL_MS / 10));
  }
  if (random.chance(0.5)) {
    await seat.call({ op: 'deregister', key: id }, async () => ({
      output: await client.registry.deregister(SERVICE, id),
    }));
  } else {
    // Send no more heartbeats, but continue to look up the others.
    for (let turn = 0; turn < 5 && !seat.stopped; turn++) {
      await lookUp(seat);
      await sleep(TTL_MS / 10);
    }
  }
}

async function lookUp(seat: WorkloadClient): Promise<void> {
  await seat.call({ op: 'lookup', key: SERVICE, reads: true }, async (): Promise<CallResult> => {
    const found = await seat.client.registry.lookup(SERVICE);
    return { output: found.map(({ id, status }) => `${id} ${status}`) };
  });
  await seat.pause();
}
