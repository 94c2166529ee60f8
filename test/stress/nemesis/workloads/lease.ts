import { setTimeout as sleep } from 'node:timers/promises';
import type { Lease } from '../../../../src/client/lease/lease.ts';
import type { WorkloadClient, Workload } from './workload.ts';

/** Prefix of the keys that are attached to leases. */
export const LEASED = 'lease/';
const TTL_MS = 3_000;
/** Time after a renewal for which a lease is guaranteed not to expire, even if the leader's clock runs much too fast. */
const GUARANTEED_TTL_MS = TTL_MS / 1.6;

/**
 * Each client holds a lease with an attached key, and checks that the key exists. Finally it revokes the lease or lets
 * it expire.
 */
export function leaseWorkload(seats: number): Workload {
  return {
    name: 'lease',
    seats,
    async run(seat: WorkloadClient): Promise<void> {
      for (let generation = 0; !seat.stopped; generation++)
        await runLease(seat, `${LEASED}${seat.name}.${generation}`);
    },
  };
}

async function runLease(seat: WorkloadClient, key: string): Promise<void> {
  const { client, random } = seat;
  let lease: Lease | undefined;
  const granted = await seat.call({ op: 'grant', key }, async () => {
    lease = await client.leases.grant({ ttlMs: TTL_MS });
    const { revision } = await client.kv.put(key, seat.name, { lease });
    return { revision };
  });
  await seat.pause();
  if (lease === undefined) return;
  for (let checks = random.integer(5, 40); checks > 0 && granted.outcome === 'ok'; checks--) {
    if (seat.stopped || lease.signal.aborted) break;
    await checkKey(seat, key, lease);
    await sleep(random.integer(0, TTL_MS / 10));
  }
  if (random.chance(0.5)) return lease.end('the test leaves it');
  const { id } = lease;
  const revoked = await seat.call({ op: 'revoke', key }, async () => {
    await client.leases.revoke(id);
    return {};
  });
  if (revoked.outcome !== 'ok') return;
  await seat.call({ op: 'look-after', key, reads: true }, async () => ({
    output: (await client.kv.get(key)) === undefined ? 'gone' : 'there',
  }));
}

/** Checks whether the key exists. The output is `unsure` if the lease may have expired in the meantime. */
async function checkKey(seat: WorkloadClient, key: string, lease: Lease): Promise<void> {
  await seat.call({ op: 'look', key, reads: true }, async () => {
    const found = await seat.client.kv.get(key);
    if (found !== undefined) return { output: 'there' };
    const isHeld = !lease.signal.aborted && performance.now() - lease.renewedMs < GUARANTEED_TTL_MS;
    return { output: isHeld ? 'gone' : 'unsure' };
  });
}
