import { AUTH_CALLS } from './auth/auth-calls.ts';
import type { EtcdCall } from './calls/etcd-call.ts';
import { HEALTH_CALLS } from './health/health-calls.ts';
import { KEY_CALLS } from './keys/key-calls.ts';
import { LEASE_CALLS } from './leases/lease-calls.ts';
import { ELECTION_CALLS } from './locks/election-calls.ts';
import { LOCK_CALLS } from './locks/lock-calls.ts';
import { MAINTENANCE_CALLS } from './members/maintenance-calls.ts';
import { MEMBER_CALLS } from './members/member-calls.ts';
import { WATCH_CALLS } from './watch/watch-calls.ts';

/** All etcd RPCs that the server knows. */
export const ALL_CALLS: readonly EtcdCall[] = [
  ...KEY_CALLS,
  ...LEASE_CALLS,
  ...WATCH_CALLS,
  ...MEMBER_CALLS,
  ...MAINTENANCE_CALLS,
  ...LOCK_CALLS,
  ...ELECTION_CALLS,
  ...AUTH_CALLS,
  ...HEALTH_CALLS,
];
