import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import { parseJsonOr } from '../../../lib/base/parse-json.ts';

/** An address for one kind of caller, such as those in the same network (`lan`). */
export interface TaggedAddress {
  readonly address: string;
  readonly port: number;
}

/** A host without an agent, as registered through the catalog API. */
export interface ExternalHost {
  readonly id?: string;
  readonly taggedAddresses?: Readonly<Record<string, string>>;
  readonly meta?: Readonly<Record<string, string>>;
}

export interface CheckNote {
  /** Type of the check, such as `http`. Absent for checks whose status is reported externally. */
  readonly type?: string;
  readonly notes?: string;
  /** The `Definition` that came through the catalog API. No agent runs it. */
  readonly definition?: object;
  /** Whether the check applies to the host rather than to one service. */
  readonly isOfHost?: true;
}

/**
 * Consul attributes of an instance for which the registry has no field. Agents store them as one opaque string, so a
 * new attribute needs no new cluster version.
 */
export interface HostNote {
  /** Address of the host, if it differs from the instance's. */
  readonly address?: string;
  readonly external?: ExternalHost;
  readonly taggedAddresses?: Readonly<Record<string, TaggedAddress>>;
  readonly enableTagOverride?: true;
  readonly socketPath?: string;
  readonly locality?: { readonly Region: string; readonly Zone: string };
  /** Extra Consul attributes of each check, by check id. */
  readonly checks?: Readonly<Record<string, CheckNote>>;
}

const EMPTY: HostNote = {};
const known = new WeakMap<ServiceInstance, HostNote>();

/**
 * Parses an instance's `hostNote` (extra Consul attributes). The result is empty if the instance was registered
 * without a note, as it is without an agent.
 */
export function noteOf(instance: ServiceInstance): HostNote {
  const { hostNote } = instance;
  // Ignore invalid JSON, because any client can write `hostNote`.
  return hostNote === undefined
    ? EMPTY
    : known.getOrInsertComputed(instance, () => parseJsonOr(hostNote, EMPTY));
}

/** Returns the address of an instance's host. */
export function hostAddressOf(instance: ServiceInstance): string {
  return noteOf(instance).address ?? instance.address;
}
