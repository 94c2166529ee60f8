import type { StoreError } from '../../../../../src/lib/base/errors.ts';
import type { Application } from '../application.ts';
import { type CaseContext, isActive } from '../case-context.ts';
import type { Action } from '../plan.ts';
import { LEASED } from '../store-state.ts';
import { RECOVERY_MS } from '../time-bounds.ts';

/** Takes a lease, attaches a key, and keeps both. */
export async function holdLease(app: Application, action: Action<'lease'>): Promise<void> {
  const { client, context, checker, process } = app;
  const { ttlMs } = action;
  const {
    result: lease,
    id,
    label,
  } = await app.call('grant', action, (options) => client.leases.grant({ ttlMs, ...options }));
  if (lease === undefined) return;
  const { signal } = lease;
  const key = `${LEASED}${id}`;
  checker.check('leases', signal.aborted && `${label} returned a lost lease`);
  signal.addEventListener('abort', () => {
    const isHealthy = performance.now() - ttlMs > checker.healedMs + RECOVERY_MS || !context.isDisturbed;
    checker.check(
      'leases',
      isHealthy && !app.isClosed && `the lease of ${label} was lost in a healthy cluster`,
    );
  });
  context.leases.set(key, { signal, process });
  await app.call('attach', { ...action, mayFailWith: ['LEASE_GONE'] }, (options) =>
    client.kv.put(key, '', { lease, ...options }).catch((error: StoreError) => {
      const isUnnoticed = error.code === 'LEASE_GONE' && !lease.signal.aborted;
      checker.check('leases', isUnnoticed && `the lease of ${label} expired before its signal aborted`);
      throw error;
    }),
  );
}

/** Checks that each holder has stopped by the time at which another client sees its key expire. */
export function monitorLeases({ operator, leases, checker }: CaseContext): void {
  operator.client.mirror(LEASED).onChange(({ kind, key }) => {
    if (kind === 'delete')
      checker.check('leases', isActive(leases.get(key)!) && `${key} expired before its signal aborted`);
  });
}
