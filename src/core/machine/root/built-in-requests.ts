import { ALERT_REQUESTS } from '../features/alerts/alerts-requests.ts';
import { BACKUP_REQUESTS } from '../features/backup/backup-requests.ts';
import { COLLECTION_REQUESTS } from '../features/collection/collection-requests.ts';
import { GATEWAY_REQUESTS } from '../features/gateway/gateway-requests.ts';
import { LEADER_REQUESTS } from '../features/leader/leader-requests.ts';
import { MAINTENANCE_MODE_REQUESTS } from '../features/maintenance/maintenance-requests.ts';
import { QUEUE_REQUESTS } from '../features/queue/queue-requests.ts';
import { REGISTRY_REQUESTS } from '../features/registry/registry-requests.ts';
import { SHOP_REQUESTS } from '../features/shop/shop-requests.ts';
import { SPARE_REQUESTS } from '../features/spare/spare-requests.ts';
import type { Command } from '../framework/command.ts';
import { findDeclaration, type Requests } from '../framework/requests.ts';
import { AUTH_REQUESTS } from '../store/auth/auth-requests.ts';
import { MVCC_REQUESTS } from '../store/history/mvcc-requests.ts';
import { LEASE_REQUESTS } from '../store/keys/lease-requests.ts';
import { KV_REQUESTS } from '../store/kv/kv-requests.ts';
import { LOCK_REQUESTS } from '../store/lock/lock-requests.ts';
import { QUOTA_REQUESTS } from '../store/quota/quota-requests.ts';
import { SECRET_REQUESTS } from '../store/secrets/secret-requests.ts';
import { SESSION_REQUESTS } from '../store/sessions/sessions-requests.ts';
import { type Batch, PUTS_PER_COMMAND } from './batch/batch-requests.ts';
import { TXN_REQUESTS } from './txn/txn-requests.ts';
import { MACHINES_REQUESTS } from './versions/machines-requests.ts';

const ALL: readonly Requests[] = [
  ALERT_REQUESTS,
  AUTH_REQUESTS,
  BACKUP_REQUESTS,
  COLLECTION_REQUESTS,
  GATEWAY_REQUESTS,
  MACHINES_REQUESTS,
  MAINTENANCE_MODE_REQUESTS,
  KV_REQUESTS,
  LEADER_REQUESTS,
  LEASE_REQUESTS,
  LOCK_REQUESTS,
  MVCC_REQUESTS,
  QUEUE_REQUESTS,
  QUOTA_REQUESTS,
  REGISTRY_REQUESTS,
  SECRET_REQUESTS,
  SESSION_REQUESTS,
  SHOP_REQUESTS,
  SPARE_REQUESTS,
  TXN_REQUESTS,
];

/**
 * Request declarations of the built-in state machines, by machine name. Requests of custom machines do not depend on
 * the cluster version, so they are not declared.
 */
export const BUILT_IN_REQUESTS: ReadonlyMap<string, Requests> = new Map(ALL.map((each) => [each.name, each]));

/** The declarations of the state machines that have a `comparison`, by its target. */
export const COMPARING: ReadonlyMap<string, Requests> = new Map(
  ALL.flatMap((each) => (each.comparison === undefined ? [] : [[each.comparison.target, each] as const])),
);

const SPACES: ReadonlySet<string> = new Set(ALL.flatMap(({ name, spaces = [] }) => [name, ...spaces]));

/** Whether a state machine or record space is built in (present on every node in every release) rather than custom. */
export function isBuiltIn(machine: string): boolean {
  return SPACES.has(machine);
}

type Request = Pick<Command, 'machine' | 'body'>;

/** Whether a command is a batch. */
export function isBatch(machine: string, body: unknown): body is Batch {
  if ((body as Partial<Batch> | null | undefined)?.kind !== 'batch') return false;
  return BUILT_IN_REQUESTS.get(machine)?.isBatchWrite !== undefined;
}

/** Returns how many commands a parsed command counts as in limits and metrics. */
export function commandCount({ machine, body }: Request): number {
  return isBatch(machine, body) ? body.count : 1;
}

/** Returns the approximate work for a parsed command, in single commands. Only the packed puts of a batch count as less. */
export function commandCost({ machine, body }: Request, putsPerCommand: number = PUTS_PER_COMMAND): number {
  if (!isBatch(machine, body)) return 1;
  const others = body.others.length;
  return others + Math.ceil((body.count - others) / putsPerCommand);
}

/** Returns whether a request counts towards its user's quotas. */
export function countsTowardsQuota({ machine, body }: Request): boolean {
  const requests = BUILT_IN_REQUESTS.get(machine);
  if (requests === undefined) return true;
  return requests.isFree !== true && findDeclaration(requests, body ?? {})?.isFree !== true;
}
