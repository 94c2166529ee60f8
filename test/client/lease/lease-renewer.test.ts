import { expect, test } from 'vitest';
import { LeaseRenewer } from '../../../src/client/lease/lease-renewer.ts';
import { Lease, type LeaseHost } from '../../../src/client/lease/lease.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';

const HOST: LeaseHost = {
  revoke: () => Promise.resolve(),
  timeToLive: () => Promise.resolve(undefined),
  keys: () => Promise.resolve([]),
  letGo: () => undefined,
};
const TTL_MS = 150;

test('a slow response renews a lease only from when the renewal was sent', async () => {
  using clock = StoppedClock.ofClients();
  let sentMs: number | undefined;
  const waiting: ((ttlsMs: readonly number[]) => void)[] = [];
  const renewer = new LeaseRenewer(() => {
    sentMs ??= clock.nowMs;
    return new Promise((resolve) => waiting.push(resolve));
  });
  const lease = new Lease(1n, TTL_MS, clock.nowMs, HOST);
  const grantedEndMs = lease.endsMs;
  renewer.add(lease);
  clock.advance(TTL_MS / 3);
  await until('a renewal', () => sentMs !== undefined);
  clock.advance(TTL_MS / 3);
  waiting[0]?.([TTL_MS]);
  await until('the renewal', () => lease.endsMs > grantedEndMs);
  // The cluster may expire the lease one TTL after the renewal was sent. Clocks may drift by a tenth.
  expect(lease.endsMs - (sentMs ?? 0)).toBeLessThanOrEqual(TTL_MS * 0.9);
  renewer.end('the test is over');
});

test('a lost lease stays lost, even if an in-flight renewal succeeds', async () => {
  using clock = StoppedClock.ofClients();
  let renewals = 0;
  const waiting: ((ttlsMs: readonly number[]) => void)[] = [];
  const renewer = new LeaseRenewer(() => {
    renewals++;
    return new Promise((resolve) => waiting.push(resolve));
  });
  const lost = new Lease(1n, TTL_MS, clock.nowMs, HOST);
  renewer.add(lost);
  clock.advance(TTL_MS / 3);
  await until('a renewal', () => renewals === 1);
  lost.end('it was revoked');
  waiting[0]?.([TTL_MS]);
  const groups: (readonly Lease[])[] = [];
  const next = new LeaseRenewer((leases) => {
    groups.push(leases);
    return Promise.resolve(leases.map(() => TTL_MS));
  });
  const live = new Lease(2n, TTL_MS, clock.nowMs, HOST);
  for (const lease of [lost, live]) next.add(lease);
  for (const round of [1, 2]) {
    clock.advance(TTL_MS / 3);
    await until(`renewal ${round}`, () => live.renewedMs === clock.nowMs);
  }
  expect(groups).toEqual([[live], [live]]);
  expect(lost.signal.aborted).toBe(true);
  expect(renewals).toBe(1);
  next.end('the test is over');
});

test('a revocation ends every lease with its id, and visits no other', () => {
  using clock = StoppedClock.ofClients();
  const renewer = new LeaseRenewer(() => Promise.resolve([]));
  const leases = [1n, 2n, 2n].map((id) => new Lease(id, TTL_MS, clock.nowMs, HOST));
  for (const lease of leases) renewer.add(lease);
  let visits = 0;
  Object.defineProperty(leases[0], 'id', { get: () => BigInt(++visits > 0) });
  renewer.end('it was revoked', 2n);
  expect(visits).toBe(0);
  expect(leases.map(({ signal }) => signal.aborted)).toEqual([false, true, true]);
  renewer.end('the test is over');
});
