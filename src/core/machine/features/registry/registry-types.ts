/** Commands, queries, results and events of the state machine `registry`. */

/**
 * Status of an instance:
 * - `passing`: it accepts requests.
 * - `draining`: it finishes its in-flight requests and accepts no new ones.
 * - `critical`: no heartbeat arrived within its TTL, or the instance reports that it is unhealthy.
 */
export type InstanceStatus = 'passing' | 'draining' | 'critical';

/** Result of one health check of an instance. */
export interface InstanceCheck {
  readonly id: string;
  readonly name: string;
  readonly status: 'passing' | 'warning' | 'critical';
  /** Tail of the health check's output. */
  readonly output: string;
}

/** Load balancing weights: the instance's share of requests relative to other instances. */
export interface InstanceWeights {
  readonly passing: number;
  /** Weight while one of the instance's health checks has the status `warning`. */
  readonly warning: number;
}

/** Information about an instance that only an agent on its host knows. */
export interface HostInfo {
  /** Name of the host. */
  readonly host?: string;
  /** Id of the instance, unique on its host. */
  readonly hostId?: string;
  readonly weights?: InstanceWeights;
  readonly checks?: readonly InstanceCheck[];
  /** Opaque additional data about the instance, which only agents read. */
  readonly hostNote?: string;
}

/** One running copy of a service. */
export interface ServiceInstance extends HostInfo {
  readonly service: string;
  /** Unique within the service. */
  readonly id: string;
  /** Host name or IP address. */
  readonly address: string;
  /** 0 if the instance does not listen on a port. */
  readonly port: number;
  /** Tags in the order given, without duplicates. */
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
  /** The instance becomes critical after this long without a heartbeat. */
  readonly ttlMs: number;
  /** The instance is removed after it has been critical for this long. */
  readonly deregisterAfterMs: number;
  readonly status: InstanceStatus;
  /** Set on a critical instance with `heartbeatGraceMs` that was drained, and so gets no requests. */
  readonly wasDrained?: true;
  /** Store revision of the last registration that changed the instance's description (address, port, tags and so on). */
  readonly registerRevision: number;
  /** Store revision at which the description or the status last changed. */
  readonly modRevision: number;
}

/** Description of an instance. The state machine adds the status and the revisions. */
export interface RegisterCommand extends Omit<
  ServiceInstance,
  'status' | 'wasDrained' | 'registerRevision' | 'modRevision'
> {
  readonly kind: 'register';
}

/** A registration as a client sends it. Missing fields get their defaults. */
export type RegisterRequest = Pick<RegisterCommand, 'kind' | 'service' | 'id' | 'address' | 'port'> &
  Partial<Pick<RegisterCommand, 'tags' | 'meta' | 'ttlMs' | 'deregisterAfterMs'>> &
  HostInfo;

export type RegistryCommand =
  | RegisterCommand
  | (InstanceName & { readonly kind: 'deregister' })
  | HeartbeatCommand;

/** Reports that the instance is running. */
export interface HeartbeatCommand extends InstanceName {
  readonly kind: 'heartbeat';
  /** New status of the instance. If omitted, a critical instance recovers, and a draining instance keeps draining. */
  readonly status?: InstanceStatus;
  /** Health check results, which replace the previous ones. */
  readonly checks?: readonly InstanceCheck[];
}

interface InstanceName {
  readonly service: string;
  readonly id: string;
  /**
   * Number of the registration that the command applies to. The command does nothing if a newer registration has
   * replaced that one. If omitted, the command applies to the latest registration.
   */
  readonly registration?: number;
}

export type RegistryResult =
  /**
   * `replaced` says whether the instance was already registered. `registration` is the number of this registration;
   * later registrations have higher numbers. It is absent before cluster version 6.
   */
  | { readonly kind: 'registered'; readonly replaced: boolean; readonly registration?: number }
  | { readonly kind: 'deregistered' }
  /** `recovered` says whether the instance was critical, and no longer is. */
  | { readonly kind: 'alive'; readonly recovered: boolean }
  /**
   * The instance was never registered, or it was removed. Register it again. `hasEndedDrain` says that the command has
   * ended the drain that the registry remembered of it.
   */
  | { readonly kind: 'unknown-instance'; readonly hasEndedDrain?: true }
  /** The command's `registration` is outdated: a later registration has replaced it. Do not register again. */
  | { readonly kind: 'replaced' }
  | { readonly kind: 'refused'; readonly reason: 'too-many-instances' };

export type RegistryQuery =
  /** Lists the services after the name `after`, at most `limit`. */
  | { readonly kind: 'services'; readonly after: string; readonly limit: number }
  | {
      readonly kind: 'lookup';
      readonly service: string;
      /** Only instances that have all of these tags match. */
      readonly tags: readonly string[];
      /** Only instances that have all of these values in their `meta` match. */
      readonly meta: Readonly<Record<string, string>>;
      readonly passingOnly: boolean;
      /** Only instances with ids after this one are returned. */
      readonly after: string;
      readonly limit: number;
    };

/** A query as a client sends it. Missing fields get their defaults. */
export type RegistryQueryRequest =
  | { readonly kind: 'services'; readonly after?: string; readonly limit?: number }
  | (Pick<Extract<RegistryQuery, { kind: 'lookup' }>, 'kind' | 'service'> &
      Partial<Omit<Extract<RegistryQuery, { kind: 'lookup' }>, 'kind' | 'service'>>);

export interface ServiceSummary {
  readonly service: string;
  readonly passing: number;
  readonly draining: number;
  readonly critical: number;
  /** Tags of all instances, sorted, without duplicates. */
  readonly tags: readonly string[];
}

export type RegistryQueryResult =
  | { readonly kind: 'services'; readonly services: readonly ServiceSummary[]; readonly more: boolean }
  /** Instances sorted by id. */
  | { readonly kind: 'lookup'; readonly instances: readonly ServiceInstance[]; readonly more: boolean };

/**
 * Kinds of registry events: `register`, `deregister`, or the new status of an instance. The event key is `service/id`.
 * The event value is the instance after the event, or a DeregisterEvent for `deregister`.
 */
export type RegistryEventKind = 'register' | 'deregister' | InstanceStatus;

/** Value of a `deregister` event, with the instance as it was before. */
export interface DeregisterEvent {
  readonly reason: 'requested' | 'expired';
  readonly instance: ServiceInstance;
}
