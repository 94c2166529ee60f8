/** Formats instances for Consul's API, with Consul's field names. */

import { hash } from 'node:crypto';
import { isIP } from 'node:net';
import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import { nodeOf, serviceIdOf } from './catalog.ts';
import { hostChecksOf, serviceChecksOf } from './check-shapes.ts';
import { hostAddressOf, noteOf } from './host-note.ts';

export const DATACENTER = 'dc1';

type Json = Readonly<Record<string, unknown>>;

const GATEWAY_FIELDS = { Mode: '', MeshGateway: {}, Expose: {} };

/**
 * Returns an instance's tagged addresses, adding its own address as `lan_ipv4`, `wan_ipv4` etc. for clients that read those.
 */
function taggedAddresses(instance: ServiceInstance): Json {
  const { address, port } = instance;
  const hostPort = { Address: address, Port: port };
  const given = Object.entries(noteOf(instance).taggedAddresses ?? {});
  return {
    ...byFamily(address, hostPort),
    ...Object.fromEntries(given.map(([name, each]) => [name, { Address: each.address, Port: each.port }])),
  };
}

function byFamily(address: string, value: unknown): Json {
  const kind = isIP(address);
  return kind === 0 ? {} : { [`lan_ipv${kind}`]: value, [`wan_ipv${kind}`]: value };
}

/** Describes the host of an instance. */
export function nodeShape(instance: ServiceInstance): Json {
  const name = nodeOf(instance);
  const { external } = noteOf(instance);
  const address = hostAddressOf(instance);
  const own = { lan: address, wan: address, ...byFamily(address, address) };
  return {
    ID: external === undefined ? nodeId(name) : (external.id ?? ''),
    Node: name,
    Address: address,
    Datacenter: DATACENTER,
    TaggedAddresses: external === undefined ? own : (external.taggedAddresses ?? null),
    Meta: external === undefined ? { 'consul-network-segment': '' } : (external.meta ?? null),
    CreateIndex: instance.registerRevision,
    ModifyIndex: instance.modRevision,
  };
}

/** Returns a host's Consul node id: a UUID derived from the host name, so that every agent computes the same id. */
export function nodeId(name: string): string {
  const digest = hash('sha256', name);
  return [
    digest.slice(0, 8),
    digest.slice(8, 12),
    `4${digest.slice(13, 16)}`,
    `8${digest.slice(17, 20)}`,
    digest.slice(20, 32),
  ].join('-');
}

/** Formats an instance for a response of `/v1/catalog/service`. */
export function catalogShape(instance: ServiceInstance): Json {
  const { ID, Node, Address, Datacenter, TaggedAddresses, Meta } = nodeShape(instance);
  return {
    ID,
    Node,
    Address,
    Datacenter,
    TaggedAddresses,
    NodeMeta: Meta,
    ServiceKind: '',
    ServiceID: serviceIdOf(instance),
    ServiceName: instance.service,
    ServiceTags: instance.tags,
    ServiceAddress: instance.address,
    ServiceTaggedAddresses: taggedAddresses(instance),
    ServiceWeights: weightsOf(instance),
    ServiceMeta: instance.meta,
    ServicePort: instance.port,
    ServiceSocketPath: noteOf(instance).socketPath ?? '',
    ServiceLocality: noteOf(instance).locality,
    ServiceEnableTagOverride: noteOf(instance).enableTagOverride === true,
    ServiceProxy: GATEWAY_FIELDS,
    ServiceConnect: {},
    CreateIndex: instance.registerRevision,
    ModifyIndex: instance.modRevision,
  };
}

/** Formats an instance for the agent API and for `/v1/health/service`. */
export function serviceShape(instance: ServiceInstance): Json {
  return {
    ID: serviceIdOf(instance),
    Service: instance.service,
    Tags: instance.tags,
    Address: instance.address,
    TaggedAddresses: taggedAddresses(instance),
    Meta: instance.meta,
    Port: instance.port,
    SocketPath: noteOf(instance).socketPath,
    Locality: noteOf(instance).locality,
    Weights: weightsOf(instance),
    EnableTagOverride: noteOf(instance).enableTagOverride === true,
    Proxy: GATEWAY_FIELDS,
    Connect: {},
    PeerName: '',
    CreateIndex: instance.registerRevision,
    ModifyIndex: instance.modRevision,
  };
}

/** Formats an instance with its checks for a response of `/v1/health/service`. */
export function healthShape(instance: ServiceInstance): Json {
  return {
    Node: nodeShape(instance),
    Service: serviceShape(instance),
    Checks: [...hostChecksOf(instance), ...serviceChecksOf(instance)],
  };
}

/** Returns the current load-balancing weight of an instance. */
export function weightOf(instance: ServiceInstance): number {
  const { Passing, Warning } = weightsOf(instance);
  return isWarning(instance) ? Warning : Passing;
}

export function isWarning({ checks = [] }: ServiceInstance): boolean {
  return checks.some(({ status }) => status === 'warning');
}

function weightsOf({ weights }: ServiceInstance): { readonly Passing: number; readonly Warning: number } {
  return { Passing: weights?.passing ?? 1, Warning: weights?.warning ?? 1 };
}
