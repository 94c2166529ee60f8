import { alerts } from './alerts/alerts.ts';
import { auth } from './auth/auth.ts';
import { backup } from './backup/backup.ts';
import { collections } from './collection/collection.ts';
import { gateway } from './gateway/gateway.ts';
import { createKv } from './kv/kv.ts';
import { leaderPreference } from './leader/leader-preference.ts';
import { lease } from './lease/lease.ts';
import { lock } from './lock/lock.ts';
import type { AnyMachine } from './machine.ts';
import { maintenanceMode } from './maintenance/maintenance-mode.ts';
import { createMvcc } from './mvcc/mvcc.ts';
import { queue } from './queue/queue.ts';
import { quota } from './quota/quota.ts';
import { registry } from './registry/registry.ts';
import { shop } from './shop/shop.ts';
import { spare } from './spare/spare.ts';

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
    shop,
    spare,
  ];
}
