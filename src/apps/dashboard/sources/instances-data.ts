import type { Health } from '../dashboard-update.ts';

/** One instance of the selected service. */
export interface InstanceRow {
  /** Id of the instance; unique among the rows. */
  readonly id: string;
  readonly name: string;
  readonly health: Health;
  readonly status: 'passing' | 'draining' | 'critical';
  /** Host and port; only the host if the instance has no port. */
  readonly address: string;
  /** Why the instance takes no requests, or a problem that it reports; empty if it is healthy. */
  readonly note: string;
  /** Load-balancing weight of the instance. */
  readonly weight: number;
  /** Number of requests in flight to the instance. Absent, like `responseMs`, if no gateway knows the instance. */
  readonly inFlight?: number;
  readonly responseMs?: number;
  readonly tags: readonly string[];
  /** Metadata that the instance reports about itself, such as its version. */
  readonly facts: readonly string[];
}

/** The shards of one name that one member owns, or that have no owner. */
export interface ShardRow {
  readonly name: string;
  readonly owner: string;
  readonly health: Health;
  /** How many they are, and their numbers. */
  readonly shards: string;
}

export interface InstancesData {
  /** The owners of shards; empty while a service is selected. */
  readonly shards: readonly ShardRow[];
  /** Service to which the instances belong. */
  readonly service: string;
  /** Instances of the service, unhealthy ones first, truncated to `INSTANCES_MAX`. */
  readonly instances: readonly InstanceRow[];
  readonly total: number;
}
