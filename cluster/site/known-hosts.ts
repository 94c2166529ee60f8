/** Detects configuration drift: each host of a site compares its configuration with the others' to find missed changes. */

import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { type Client, connect } from '../../src/client/client.ts';
import { StoreError } from '../../src/lib/base/errors.ts';
import { readRelease } from '../../src/lib/process/release.ts';
import { DEFAULT_CLUSTER_ID, hostOf } from '../../src/operations/node/hosts.ts';
import { type HostCertificates, programFile } from './host-certificates.ts';
import { plainName } from './resolve-fields.ts';
import type { LoadedSite } from './resolve-site.ts';
import type { SiteFile } from './site-file.ts';
import { hostsOf, topFields } from './site-hosts.ts';

/** Service whose instances are the hosts of a site. */
const HOST_SERVICE = 'kvorum-host';
const SETTING_META_PREFIX = 'settings.';
/** TTL in ms of a host's registration, counted from its last heartbeat. */
const TTL_MS = 60_000;
const LOOKUP_TIMEOUT_MS = 2_000;

/** A host whose running configuration differs from the local configuration file. */
export interface DriftedHost {
  readonly host: string;
  /** Top-level fields that differ. */
  readonly fields: readonly string[];
}

/** Returns the endpoints of a site's cluster. Without `hosts`, they are those of its processes. */
function endpointsOf({ site, programs }: LoadedSite): readonly string[] | string | undefined {
  const { nodes } = hostsOf(site);
  const setting = (name: string): string | undefined =>
    programs.flatMap(({ settings }) => settings.find(({ field }) => field === name)?.texts ?? [])[0];
  const local = programs
    .find(({ kind }) => kind === 'node')
    ?.settings.find(({ field }) => field === 'address');
  return nodes.length > 0 ? nodes : (setting('endpoints') ?? local?.texts[0]);
}

/** Connects to a site's cluster with every permission, by a certificate that only this client gets. */
export async function connectAsNode(loaded: LoadedSite, { ca, caKey }: HostCertificates): Promise<Client> {
  const { accessAsNode } = await import('../../src/operations/node/tls-options.ts');
  const settings = loaded.programs.flatMap((program) => program.settings);
  const named =
    settings.find(({ field }) => field === 'cluster-id')?.texts[0] ??
    topFields(loaded.site).get('cluster-id')?.value;
  const clusterId = typeof named === 'string' ? named : DEFAULT_CLUSTER_ID;
  const tls = await accessAsNode({ dir: '', tlsCa: ca, caKey, clusterId });
  return connect(endpointsOf(loaded), {
    name: 'kvorum up',
    tls,
    anonymous: true,
    onConnection: () => undefined,
  });
}

/** Connects to a site's cluster with the credentials of its processes. */
export function connectToSite(loaded: LoadedSite): Client {
  const { site, certificates } = loaded;
  const path = (name: string): string | undefined => {
    const value = Object.entries(site.fields).find(([each]) => plainName(each) === name)?.[1];
    return typeof value === 'string' ? resolve(site.directory, value) : undefined;
  };
  const tokenFile = path('token-file');
  const made = certificates && tokenFile === undefined ? programFile(certificates.directory) : '';
  // The client certificate may be missing: `kvorum config check` may run on another host, or as a user who cannot see it.
  const own = existsSync(made) ? made : undefined;
  const [ca, cert = own, key = own] = ['ca', 'cert', 'key'].map(path);
  return connect(endpointsOf(loaded), {
    name: 'kvorum up',
    onConnection: () => undefined,
    ...(ca !== undefined && { tls: { ca, cert, key } }),
    ...(tokenFile !== undefined && { tokenFile }),
  });
}

/** Registers this host in the registry, with a hash of each top-level configuration field, until the client is closed. */
export async function registerHost(
  client: Client,
  { site, host = '', node = host }: LoadedSite,
): Promise<void> {
  const isShared = hostsOf(site).nodes.filter((each) => hostOf(each) === host).length > 1;
  const prints = Object.entries(fingerprints(site)).map(
    ([name, print]) => [`${SETTING_META_PREFIX}${name}`, print] as const,
  );
  const description = {
    service: HOST_SERVICE,
    // If the host has several nodes, each may have its own configuration file, so register under the node's address.
    id: (isShared ? node : host).replaceAll(/[^A-Za-z0-9._-]/g, '_'),
    address: host,
    port: node === host ? 1 : Number(node.split(':').at(-1)),
    ttlMs: TTL_MS,
    meta: { release: readRelease(), ...Object.fromEntries(prints) },
  };
  // No timeout, because the nodes have only just been started.
  await client.registry.register(description, { timeoutMs: Infinity });
}

/** Finds the hosts that run with a different configuration. Returns an empty list if the cluster cannot be queried. */
export async function findDriftedHosts(client: Client, site: SiteFile): Promise<readonly DriftedHost[]> {
  const own = fingerprints(site);
  try {
    const hosts = await client.registry.lookup(HOST_SERVICE, { timeoutMs: LOOKUP_TIMEOUT_MS });
    return hosts.flatMap(({ address, meta }) => {
      const names = new Set([...Object.keys(own), ...Object.keys(meta).flatMap(settingOf)]);
      const fields = [...names].filter((name) => own[name] !== meta[`${SETTING_META_PREFIX}${name}`]);
      return fields.length === 0 ? [] : [{ host: address, fields }];
    });
  } catch (error) {
    if (error instanceof StoreError) return [];
    throw error;
  }
}

/** Describes a host with a different configuration, and how to fix it. */
export function describeDriftedHost({ host, fields }: DriftedHost): string {
  const names = fields.map((name) => `\`${name}\``).join(', ');
  return `${host} runs with a different configuration in ${names}: copy the file there, and send SIGHUP to its \`kvorum up\``;
}

function settingOf(name: string): readonly string[] {
  return name.startsWith(SETTING_META_PREFIX) ? [name.slice(SETTING_META_PREFIX.length)] : [];
}

function print(value: unknown): string {
  return hash('sha256', JSON.stringify(value)).slice(0, 12);
}

function fingerprints({ fields }: SiteFile): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [plainName(name), print(value)]));
}
