import { hash } from 'node:crypto';
import type { InstanceDescription } from '../../../client/registry-client.ts';
import { INSTANCE_TTL_DEFAULT_MS } from '../../../core/machine/features/registry/registry-limits.ts';
import type {
  InstanceCheck,
  InstanceWeights,
} from '../../../core/machine/features/registry/registry-types.ts';
import { withoutUndefined } from '../../../lib/base/without-undefined.ts';
import { AGENT_SERVICE } from '../catalog/catalog.ts';
import type { ExternalHost, HostNote, TaggedAddress } from '../catalog/host-note.ts';
import { checksIn, type CheckDefinition, noteOfCheck } from '../checks/check-definition.ts';
import { ConsulError } from '../http/consul-error.ts';
import { inLowerCase } from '../http/consul-request.ts';
import { itemText, type LowerFields, numberIn, objectIn, textIn, textsIn } from '../http/lower-fields.ts';

/** A service as it was registered with this agent. */
export interface ServiceDefinition extends Pick<HostNote, 'socketPath' | 'locality'> {
  /** Id of the service, unique within this agent. */
  readonly id: string;
  readonly name: string;
  /** Host that the service runs on: the agent's own, unless the request named another. */
  readonly node: string;
  /** Address of the service; empty means the agent's address. */
  readonly address: string;
  readonly port: number;
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
  readonly weights: InstanceWeights;
  readonly checks: readonly CheckDefinition[];
  /** Additional addresses by tag, such as `wan`. */
  readonly taggedAddresses?: Readonly<Record<string, TaggedAddress>>;
  readonly enableTagOverride?: boolean;
  /** Address of the host; undefined means this agent's address. */
  readonly hostAddress?: string;
  /** Host of the service, if it has no agent. */
  readonly external?: ExternalHost;
}

/** Time for which an instance stays registered after its agent exits: one week. */
const DEREGISTER_AFTER_MS = 604_800_000;
const NAME = /^[!-.0-~][ -.0-~]{0,127}$/;

/** Returns a map key that combines the host name and the id, because ids are only unique per host. */
export function hostScopedKey({ node, id }: Pick<ServiceDefinition, 'node' | 'id'>): string {
  return `${node}\0${id}`;
}

/**
 * Parses a service from a request.
 *
 * @param node - host that the service runs on
 * @throws ConsulError 400
 */
export function readService(fields: LowerFields, node: string): ServiceDefinition {
  const name = textIn(fields, 'name') || textIn(fields, 'service');
  if (name === '') throw new ConsulError(400, 'Missing service name');
  const kind = textIn(fields, 'kind');
  if (kind !== '')
    throw new ConsulError(
      400,
      `services of the kind ${JSON.stringify(kind)} need a service mesh, which Kvorum does not have`,
    );
  const weights = objectIn(fields, 'weights');
  const port = numberIn(fields, 'port');
  if (!Number.isInteger(port) || port < 0 || port > 65_535)
    throw new ConsulError(400, `Invalid port ${port}`);
  const id = textIn(fields, 'id') || name;
  const socketPath = textIn(fields, 'socketpath');
  const [Region = '', Zone = ''] = ['region', 'zone'].map((part) =>
    textIn(objectIn(fields, 'locality'), part),
  );
  return {
    id,
    name: requireName(name),
    node,
    address: textIn(fields, 'address'),
    port,
    tags: textsIn(fields, 'tags').filter((tag) => tag !== ''),
    meta: metaIn(fields),
    weights: {
      passing: numberIn({ passing: weights['passing'] ?? 1 }, 'passing'),
      warning: numberIn({ warning: weights['warning'] ?? 1 }, 'warning'),
    },
    checks: checksIn(fields, { id, name }),
    taggedAddresses: taggedAddressesIn(fields, port),
    enableTagOverride: fields['enabletagoverride'] === true,
    ...(socketPath !== '' && { socketPath }),
    ...(Region + Zone !== '' && { locality: { Region, Zone } }),
  };
}

/** Returns the definition of the service that represents the agent itself on its host. */
export function presenceOf(node: string): ServiceDefinition {
  return {
    id: AGENT_SERVICE,
    name: AGENT_SERVICE,
    node,
    address: '',
    port: 0,
    tags: [],
    meta: {},
    weights: { passing: 1, warning: 1 },
    checks: [],
  };
}

/** Returns `definition` plus those checks of `before` whose ids it does not contain. */
export function withChecksOf(before: ServiceDefinition, definition: ServiceDefinition): ServiceDefinition {
  const ids = new Set(definition.checks.map(({ id }) => id));
  const others = before.checks.filter(({ id }) => !ids.has(id));
  return { ...definition, checks: [...definition.checks, ...others] };
}

/** @throws ConsulError 400 */
export function requireName(name: string): string {
  if (NAME.test(name)) return name;
  const rule =
    'a name has up to 128 ASCII letters, digits, spaces and symbols, with no slash and no leading space';
  throw new ConsulError(400, `Invalid service name ${JSON.stringify(name.slice(0, 200))}: ${rule}`);
}

/** @param name - field that holds a map of strings with user-defined keys */
export function metaIn(fields: LowerFields, name: string = 'meta'): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(objectIn(fields, name)).map(([key, value]) => [key, itemText(value)]),
  );
}

/** @param port - default port for addresses without one */
function taggedAddressesIn(fields: LowerFields, port: number): Readonly<Record<string, TaggedAddress>> {
  const given = objectIn(fields, 'taggedaddresses');
  return Object.fromEntries(
    Object.keys(given).map((name) => {
      const tagged = inLowerCase(objectIn(given, name));
      return [name, { address: textIn(tagged, 'address'), port: numberIn(tagged, 'port') || port }];
    }),
  );
}

/**
 * Number of services per agent that the default TTL covers. The TTL is multiplied by `ceil(services / HEARTBEATS_MAX)`,
 * which bounds the agent's heartbeat rate.
 */
const HEARTBEATS_MAX = 1_000;

/**
 * Builds the description of a service for the cluster's registry.
 *
 * @param services - number of services of the agent
 */
export function describeInstance(
  definition: ServiceDefinition,
  ownAddress: string,
  checks: readonly InstanceCheck[],
  services: number,
): InstanceDescription & { readonly id: string } {
  const { id, name, node, address, port, tags, meta, weights } = definition;
  const hostNote = writeNote(definition, ownAddress);
  return {
    service: name,
    id: instanceId(node, id),
    address: address || ownAddress,
    port,
    tags,
    meta,
    ttlMs: INSTANCE_TTL_DEFAULT_MS * Math.max(1, Math.ceil(services / HEARTBEATS_MAX)),
    deregisterAfterMs: DEREGISTER_AFTER_MS,
    host: node,
    hostId: id,
    weights,
    checks,
    ...(hostNote !== undefined && { hostNote }),
  };
}

/** Serializes the `HostNote`: the Consul attributes without a registry field. Returns undefined if there are none. */
function writeNote(definition: ServiceDefinition, ownAddress: string): string | undefined {
  const { address, external, taggedAddresses = {}, enableTagOverride = false, checks } = definition;
  const { hostAddress = ownAddress, socketPath, locality } = definition;
  const note: HostNote = {
    ...(address !== '' && address !== hostAddress && { address: hostAddress }),
    ...withoutUndefined({ external, socketPath, locality }),
    ...(Object.keys(taggedAddresses).length > 0 && { taggedAddresses }),
    ...(enableTagOverride && { enableTagOverride }),
    ...(checks.length > 0 && {
      checks: Object.fromEntries(checks.map((check) => [check.id, noteOfCheck(check)])),
    }),
  };
  return Object.keys(note).length === 0 ? undefined : JSON.stringify(note);
}

/**
 * Derives an instance's registry id from its host name and its Consul id, such as `web:1`. Consul ids are only
 * unique per host, whereas registry ids must be unique per service and have a restricted alphabet.
 */
export function instanceId(node: string, id: string): string {
  const digest = hash('sha256', `${node}\0${id}`).slice(0, 12);
  const readable = `${node}-${id}`.replaceAll(/[^A-Za-z0-9.-]+/g, '-').replace(/^[.-]+/, '');
  return `${readable.slice(0, 100)}-${digest}`.replace(/^-/, '');
}
