import { alerts } from '../core/machine/features/alerts/alerts.ts';
import { backup } from '../core/machine/features/backup/backup.ts';
import { collections } from '../core/machine/features/collection/collection.ts';
import { gateway } from '../core/machine/features/gateway/gateway.ts';
import { leaderPreference } from '../core/machine/features/leader/leader-preference.ts';
import { maintenanceMode } from '../core/machine/features/maintenance/maintenance-mode.ts';
import { jobQueues } from '../core/machine/features/queue/job-queues.ts';
import { queue } from '../core/machine/features/queue/queue.ts';
import { registry } from '../core/machine/features/registry/registry.ts';
import { createShop } from '../core/machine/features/shop/shop.ts';
import { spare } from '../core/machine/features/spare/spare.ts';
import type { AnyMachine } from '../core/machine/framework/machine.ts';
import { auth } from '../core/machine/store/auth/auth.ts';
import { createKv } from '../core/machine/store/kv/kv.ts';
import { lease } from '../core/machine/store/lease/lease.ts';
import { lock } from '../core/machine/store/lock/lock.ts';
import { createMvcc } from '../core/machine/store/mvcc/mvcc.ts';
import { quota } from '../core/machine/store/quota/quota.ts';
import { secrets } from '../core/machine/store/secrets/secrets.ts';

/**
 * Creates the state machines that every node runs.
 *
 * @param limits - `valueBytesMax`: maximum size of a key's value, in bytes
 */
export function builtInMachines(limits?: { readonly valueBytesMax: number }): readonly AnyMachine[] {
  return [
    createKv(limits),
    alerts,
    auth,
    backup,
    collections,
    gateway,
    maintenanceMode,
    leaderPreference,
    lease,
    lock,
    createMvcc(limits),
    queue,
    quota,
    registry,
    secrets,
    createShop(jobQueues),
    spare,
  ];
}
