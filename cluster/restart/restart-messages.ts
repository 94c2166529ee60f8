/**
 * Rolling restarts. `kvorum service restart` and the hosts of a site exchange JSON through keys under one prefix per
 * service, so the permission for that prefix is the permission to restart. All keys have the command's lease.
 *
 * 1. The command creates the request key, which also excludes other restarts. Each host that runs the service responds.
 * 2. The command puts one host's nonce into the request. That host replaces its instances, and reports its progress.
 * 3. Until the lease ends, the host keeps reporting on the instances that it has replaced: see check-replaced.ts.
 *
 * A nonce exists only in its host's memory and is valid once, so a request that a restore brings back does nothing.
 */

import { LOG_RECIPIENT_PREFIX } from '../../src/core/machine/store/keys/kv-limits.ts';
import type { HealthCheck } from '../supervisor/instance-report.ts';

export const RESTART_PREFIX = 'kvorum/restart/';

export const restartPrefix = (service: string): string => `${RESTART_PREFIX}${service}/`;
export const requestKey = (service: string): string => `${restartPrefix(service)}request`;
export const responsePrefix = (service: string): string => `${restartPrefix(service)}hosts/`;
/** Holds the public key for which a host encrypts log lines. Nodes let only an administrator write it. */
export const logRecipientKey = (service: string): string => `${LOG_RECIPIENT_PREFIX}${service}`;

/** When a new instance counts as healthy. */
export interface HealthCriteria {
  /** Time for which it must pass its health checks without interruption. */
  readonly minHealthyMs: number;
  /** Time from its start within which it must have done so. */
  readonly waitMs: number;
}

export interface RestartRequest extends HealthCriteria {
  /** Selects the host that must restart now. Without it, all hosts only respond. */
  readonly nonce?: string;
}

export interface HostResponse {
  /** Name of the host in messages. */
  readonly host: string;
  /** Entries of the site's `hosts` and `on` that this host stands for. */
  readonly entries: readonly string[];
  /** Entries that run the service, according to this host's configuration; empty if that lists no hosts. */
  readonly expected: readonly string[];
  readonly nonce: string;
  /** Whether all of its instances are healthy. */
  readonly isHealthy: boolean;
  readonly state: 'idle' | 'restarting' | 'done' | 'failed';
  /** Number of instances that it has replaced by healthy ones. */
  readonly replaced: number;
  /** Why the new instance is not healthy, as the end of a sentence that begins with "the new instance". */
  readonly failure?: string;
  /** The host of that instance, if it is another one. */
  readonly failedHost?: string;
  /** Why a replaced instance is not healthy now; empty if all are. */
  readonly replacedFault: string;
  /** What the replaced instances have passed. Absent until an instance has reported it. */
  readonly check?: HealthCheck | undefined;
  /** The last output of the failed instance, encrypted. */
  readonly log?: string;
}
