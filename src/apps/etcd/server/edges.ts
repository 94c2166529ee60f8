import type { ReadOptions } from '../../../client/options.ts';
import type { RegistryClient } from '../../../client/registry-client.ts';
import { DEREGISTER_AFTER_MAX_MS } from '../../../core/machine/features/registry/registry-limits.ts';
import { EDGE_SERVICE } from '../../../core/machine/features/registry/registry-requests.ts';
import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import { errorMessage, StoreError } from '../../../lib/base/errors.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import { formatHostPort } from '../../../lib/text/format-host-port.ts';
import type { AdvertisedAddress } from '../../../service/registry/advertised-address.ts';
import { type LocalInstanceDescription, Registrations } from '../../../service/registry/registrations.ts';
import type { NodeView } from './node-view.ts';

/** Interval in ms between checks of the server's own address, and between registration attempts. */
const REFRESH_INTERVAL_MS = 1_000;
const TTL_MS = 10_000;
/** Interval in ms between searches for obsolete registrations. */
const CLEANUP_INTERVAL_MS = 60_000;
/** Timeout in ms of the last registration, for which shutdown waits. */
const SHUTDOWN_TIMEOUT_MS = 1_000;

/**
 * Keeps an etcd-compatible server in the service registry, tagged with its node's id, so that the member list has its URL.
 * A server that has stopped stays registered as critical for as long as the registry allows. As in etcd, its member then
 * keeps its URL, so `etcdctl endpoint health --cluster` reports it.
 */
export class EdgeRegistration {
  readonly #node: NodeView;
  readonly #registry: RegistryClient;
  readonly #address: AdvertisedAddress;
  readonly #scheme: 'http' | 'https';
  readonly #timer: NodeJS.Timeout;
  #registrations: Registrations | undefined;
  #description: LocalInstanceDescription | undefined;
  /** Last reason why registration failed. Each distinct reason is reported once. */
  #reason: string | undefined;
  #refreshing: Promise<void> | undefined;
  /** Time (`performance.now()`) of the next search for obsolete registrations. */
  #cleanupMs = 0;

  constructor(node: NodeView, address: AdvertisedAddress, scheme: 'http' | 'https') {
    this.#node = node;
    this.#registry = node.client.registry;
    this.#address = address;
    this.#scheme = scheme;
    this.#timer = setInterval(() => this.refresh(), REFRESH_INTERVAL_MS).unref();
  }

  /** Registers the server once its node's id is known, and again whenever its address changes. */
  refresh(): void {
    this.#refreshing ??= this.#register()
      .catch((error: unknown) => this.#note(error))
      .finally(() => {
        this.#refreshing = undefined;
      });
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    await this.#refreshing;
    const wasRegistered = this.#registrations?.isEmpty === false;
    await this.#registrations?.close();
    if (!wasRegistered || this.#description === undefined) return;
    const options = { timeoutMs: SHUTDOWN_TIMEOUT_MS };
    await this.#registry
      .registerOnce({ ...this.#description, service: EDGE_SERVICE }, options)
      .then(({ id }) => this.#registry.heartbeat(EDGE_SERVICE, id, { ...options, status: 'critical' }))
      .catch(() => undefined);
  }

  #note(error: unknown): void {
    const reason = errorMessage(error);
    const isPassing = error instanceof StoreError && error.retryable;
    if (reason === this.#reason || isPassing) return;
    this.#reason = reason;
    this.#node.note(`this server cannot register in the member list: ${reason}`);
  }

  async #register(): Promise<void> {
    const address = await this.#address.refresh();
    const node = this.#node.id;
    if (node === undefined || address === undefined) return;
    const id =
      this.#description?.id ?? `node-${node}-${address.address}-${address.port}`.replaceAll(/[^\w.-]+/g, '-');
    const meta = { node: String(node), scheme: this.#scheme };
    this.#description = { id, ...address, meta, ttlMs: TTL_MS, deregisterAfterMs: DEREGISTER_AFTER_MAX_MS };
    this.#node.advertised = { node, url: urlOf({ ...address, meta }) };
    this.#registrations ??= new Registrations(this.#registry, [EDGE_SERVICE], this.#description);
    this.#registrations.moveTo(address);
    await this.#registrations.complete();
    if (performance.now() < this.#cleanupMs) return;
    this.#cleanupMs = performance.now() + CLEANUP_INTERVAL_MS;
    await this.#removeObsolete();
  }

  /** Deregisters the stopped servers whose node has been removed, or has another server by now. */
  async #removeObsolete(): Promise<void> {
    const all = await this.#registry.lookup(EDGE_SERVICE, { passingOnly: false });
    if (all.every(({ status }) => status === 'passing')) return;
    const { members } = await this.#node.client.members.list();
    for (const each of all) {
      const isMember = members.some(({ id }) => id === nodeOf(each));
      if (each.status !== 'passing' && !(isMember && isListed(each, all)))
        await this.#registry.deregister(EDGE_SERVICE, each.id);
    }
  }
}

/** Lists the URLs of the etcd-compatible servers, by node. A node without a running server has its last known URLs. */
export async function listEdges(
  registry: RegistryClient,
  options: ReadOptions = {},
): Promise<ReadonlyMap<NodeId, readonly string[]>> {
  const found = new Map<NodeId, readonly string[]>();
  const all = await registry.lookup(EDGE_SERVICE, { ...options, passingOnly: false });
  for (const each of all)
    if (isListed(each, all)) found.set(nodeOf(each), [...(found.get(nodeOf(each)) ?? []), urlOf(each)]);
  return found;
}

function isListed(server: ServiceInstance, all: readonly ServiceInstance[]): boolean {
  const isReplacement = (other: ServiceInstance): boolean =>
    other.status === 'passing' && nodeOf(other) === nodeOf(server);
  return server.status === 'passing' || !all.some(isReplacement);
}

function nodeOf({ meta }: ServiceInstance): NodeId {
  return Number(meta['node']);
}

function urlOf({ address, port, meta }: Pick<ServiceInstance, 'address' | 'port' | 'meta'>): string {
  return `${meta['scheme']}://${formatHostPort(address, port)}`;
}
